package nym

import com.sun.jna.IntegerType
import com.sun.jna.Library
import com.sun.jna.Memory
import com.sun.jna.Native
import com.sun.jna.Pointer
import com.sun.jna.ptr.LongByReference

/** Why a call has failed. */
class NymException(val status: Int, message: String) : Exception(message) {
    companion object {
$statuses
    }
}

/** What a client has received. */
data class NymMessage(val message: ByteArray, val sender: ByteArray)

/** Logs to standard error, as much as RUST_LOG says. */
fun nymStartLog() = library.nym_start_log()

$classes

internal interface Calls : Library {
    fun nym_free(bytes: Pointer)
    fun nym_last_error(): String
    fun nym_start_log()
$calls
}

internal class Size(private val size: Int = 0) : IntegerType(Native.SIZE_T_SIZE, size.toLong(), true) {
    override fun toByte() = size.toByte()
    override fun toChar() = size.toChar()
    override fun toShort() = size.toShort()
}

private val library = Native.load("nym_ffi", Calls::class.java, mapOf(Library.OPTION_STRING_ENCODING to "UTF-8"))

private fun succeed(status: Int) {
    if (status != 0) throw NymException(status, library.nym_last_error())
}

private fun place() = Memory(2L * Native.POINTER_SIZE)

private fun take(result: Memory): ByteArray {
    val size = if (Native.POINTER_SIZE == 8) result.getLong(8).toInt() else result.getInt(4)
    return result.getPointer(0).getByteArray(0, size).also { library.nym_free(result) }
}
