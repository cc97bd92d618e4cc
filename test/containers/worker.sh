# The entry point of the fault suite's worker in a pod. It shares the folder /journals with the tests, with these files for each process:
# its journal, its log, the commands for it, and at its end its exit code. The command "kill" closes its input, upon which it sends itself SIGKILL.
number=1
while [ -e "/journals/$POD_NAME.$number.commands" ]; do number=$((number + 1)); done
name=$POD_NAME.$number
files=/journals/$name

trap 'kill -TERM $worker' TERM
: > "$files.journal"
: > "$files.commands"
cd /app
DOTNET_EnableWriteXorExecute=0 DOTNET_hostBuilder__reloadConfigOnChange=false /dotnet/dotnet Chirps.Faults.Worker.dll --Process="$name" --Journal="$files.journal" "$@" \
  < <(tail -f -s 0.1 "$files.commands" | sed -u '/^kill$/Q' &) &> "$files.log" &
worker=$!

# SIGTERM interrupts a wait.
while kill -0 $worker 2> /dev/null; do wait $worker; done
wait $worker
code=$?
echo $code > "$files.exit"
exit $code
