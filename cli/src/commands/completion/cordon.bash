_cordon() {
    # Bash also splits words at `:` and `=`. This joins them again.
    local line=${COMP_LINE:0:COMP_POINT} words=() word answer
    for word in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
        if [[ ${#words[@]} == 0 || $line == [[:space:]]* ]]; then words+=(""); fi
        line=${line#"${line%%[![:space:]]*}"}
        words[${#words[@]}-1]+=${line:0:${#word}}
        line=${line:${#word}}
    done
    COMPREPLY=()
    if ! answer=$("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null); then
        compopt -o default 2>/dev/null
        return
    fi
    local kept=${words[${#words[@]}-1]%"$2"}
    while IFS=$'\t' read -r word _; do
        if [[ $word ]]; then COMPREPLY+=("${word#"$kept"}"); fi
    done <<<"$answer"
    if [[ ${COMPREPLY[0]-} == *: ]]; then compopt -o nospace 2>/dev/null; fi
}
complete -F _cordon cordon
