// Attachments that start a program. A match can purge a mail, so each rule needs a file type and a behaviour.
// The rules are model-written, and not measured on real mail. They do not look into archives, which includes .docm.

rule macro_starts_shell
{
  meta: description = "An Office file whose macro runs by itself, and starts a script host or a download"
  strings:
    $project = "_VBA_PROJECT" wide
    $starts = /(Auto_?Open|Document_Open|Workbook_Open)/ nocase
    $runs = /(powershell|mshta|regsvr32|certutil|URLDownloadToFile)/ nocase
  condition: uint32be(0) == 0xD0CF11E0 and all of them
}

rule rtf_loads_equation_editor
{
  meta: description = "Rich text that loads an object of the old equation editor without a click"
  strings:
    $update = "\\objupdate"
    $class = "Equation.3" nocase
    $class_in_hex = "4571756174696f6e2e33" nocase
  condition: uint32be(0) == 0x7B5C7274 and $update and any of ($class*)
}

rule shortcut_downloads
{
  meta: description = "A Windows shortcut that gives a script host an address or an encoded command"
  strings:
    $host = /(powershell|mshta|certutil|bitsadmin)/ nocase ascii wide
    $argument = /(https?:\/\/| -enc)/ nocase ascii wide
  condition: uint32(0) == 0x4C and uint32(4) == 0x00021401 and all of them
}

rule pdf_launches_shell
{
  meta: description = "A PDF with an action that starts a shell"
  strings: $launch = /\/Launch\b[^>]{0,200}(cmd\.exe|powershell|mshta)/ nocase
  condition: uint32be(0) == 0x25504446 and $launch
}

rule page_drops_program
{
  meta: description = "A web page that carries a Windows program in Base64, and saves it"
  strings:
    $script = "<script" nocase
    $program = /["',]TV(qQAAMAAAAEAAAA|pQAAIAAAAEAA8A)/
    $saves = /(createObjectURL|msSaveOrOpenBlob)/
  condition: all of them
}
