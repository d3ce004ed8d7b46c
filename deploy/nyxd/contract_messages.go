package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/CosmWasm/wasmd/app"
	"github.com/CosmWasm/wasmd/x/wasm/types"
	codectypes "github.com/cosmos/cosmos-sdk/codec/types"
	sdk "github.com/cosmos/cosmos-sdk/types"
	txtypes "github.com/cosmos/cosmos-sdk/types/tx"
)

var errAmbiguous = errors.New("a contract message has a repeated key, an unpaired surrogate or invalid UTF-8")

// An Amino signature covers a contract message as Go parses it, so it also fits other texts, which a contract may read
// differently (CWA-2026-008). A transaction with such a text does not decode. This is a consensus rule, which nyxlet shares.
// Queries for earlier transactions have a decoder of their own.
func refuseAmbiguousMessages(application *app.WasmApp) {
	decode := application.TxConfig().TxDecoder()
	application.SetTxDecoder(func(encoded []byte) (sdk.Tx, error) {
		tx, err := decode(encoded)
		// GetMsgs can panic, and nothing recovers from that while a block is decoded.
		if err == nil && holdsAmbiguous(reflect.ValueOf(tx.(interface{ GetProtoTx() *txtypes.Tx }).GetProtoTx().Body)) {
			return nil, errAmbiguous
		}
		return tx, err
	})
}

// holdsAmbiguous goes by the type of a field, so it also finds the messages in proposals, grants and whatever else wraps them.
// The SDK's decoder has limited the depth.
func holdsAmbiguous(value reflect.Value) bool {
	if !value.IsValid() || !value.CanInterface() {
		return false
	}
	switch known := value.Interface().(type) {
	case types.RawContractMessage:
		// wasmd refuses what is no JSON, with an error of its own.
		return json.Valid(known) && isAmbiguous(known)
	case codectypes.Any:
		return holdsAmbiguous(reflect.ValueOf(known.GetCachedValue()))
	}
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		return holdsAmbiguous(value.Elem())
	case reflect.Struct:
		for index := range value.NumField() {
			if holdsAmbiguous(value.Field(index)) {
				return true
			}
		}
	case reflect.Slice:
		if value.Type().Elem().Kind() == reflect.Uint8 {
			return false
		}
		for index := range value.Len() {
			if holdsAmbiguous(value.Index(index)) {
				return true
			}
		}
	}
	return false
}

// isAmbiguous takes valid JSON.
func isAmbiguous(text []byte) bool {
	type member struct {
		object int
		key    string
	}
	seen := map[member]bool{}
	// Where each open object begins.
	var objects []int
	for at := 0; at < len(text); at++ {
		switch text[at] {
		case '{':
			objects = append(objects, at)
		case '}':
			objects = objects[:len(objects)-1]
		case '"':
			length, paired := scanString(text[at:])
			if !paired {
				return true
			}
			if bytes.HasPrefix(bytes.TrimLeft(text[at+length:], " \t\r\n"), []byte(":")) {
				found := member{object: objects[len(objects)-1]}
				if json.Unmarshal(text[at:at+length], &found.key) != nil || seen[found] {
					return true
				}
				seen[found] = true
			}
			at += length - 1
		}
	}
	return !utf8.Valid(text)
}

// scanString measures the string that the text begins with, including its quotes. It stops at an unpaired surrogate.
func scanString(text []byte) (length int, paired bool) {
	at := 1
	for text[at] != '"' {
		switch unit := escapedUnit(text[at:]); {
		case utf16.IsSurrogate(unit):
			if utf16.DecodeRune(unit, escapedUnit(text[at+6:])) == utf8.RuneError {
				return 0, false
			}
			at += 12
		case text[at] == '\\':
			at += 2
		default:
			at++
		}
	}
	return at + 1, true
}

// escapedUnit is the value of a \uXXXX that the text begins with, or else 0.
func escapedUnit(text []byte) rune {
	if text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	unit, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(unit)
}
