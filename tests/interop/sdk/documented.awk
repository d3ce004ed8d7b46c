# Writes each program in the comments of Rust files to a file in `folder`, completed as rustdoc does it.
!sub(/^ *\/\/[\/!] ?/, "") { next }
/^```/ {
    if (inside && is_rust) {
        if (program !~ /fn main/) program = "fn main() {\n" program "}\n"
        printf "#![allow(unused)]\n%s", program >(folder "/documented_" (++count) ".rs")
    }
    inside = !inside
    is_rust = $0 !~ /text|ignore/
    program = ""
    next
}
{ sub(/^ *#( |$)/, ""); program = program $0 "\n" }
