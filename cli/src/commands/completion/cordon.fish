function __cordon_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    $words[1] __complete $words[2..] "$current" 2>/dev/null
    or __fish_complete_path "$current"
end

complete -c cordon --no-files --keep-order --arguments '(__cordon_complete)'
