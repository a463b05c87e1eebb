#compdef cordon

_cordon() {
    local answer line word about
    local -a whole unfinished
    if ! answer=$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null); then
        compset -P '*[=@]'
        _files
        return
    fi
    for line in ${(f)answer}; do
        word=${line%%$'\t'*} about=${line#*$'\t'}
        line=${word//:/\\:}${about:+:$about}
        if [[ $word == *: ]]; then unfinished+=($line); else whole+=($line); fi
    done
    _describe -V cordon whole -- unfinished -S ''
}

if [[ $funcstack[1] == _cordon ]]; then _cordon "$@"; else compdef _cordon cordon; fi
