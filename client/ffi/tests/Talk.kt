// The generated Kotlin at work. languages.rs compiles this and gives it a network.
import nym.NymClient
import nym.NymException

fun main() {
    NymClient.connect("""{"noCover": true}""").use { client ->
        val early = runCatching { client.receive(0) }.exceptionOrNull() as NymException
        check(early.status == NymException.TIMEOUT)
        client.send(client.address(), "hello".toByteArray(), 10)
        val (message, sender) = client.receive(120_000)
        check(String(message) == "hello")
        client.reply(sender, byteArrayOf(0, -1))
        check(client.receive(120_000).message.contentEquals(byteArrayOf(0, -1)))
    }
}
