module nymffi/go-nym

go 1.21
