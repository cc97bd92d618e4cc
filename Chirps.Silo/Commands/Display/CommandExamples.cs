namespace Chirps.Silo.Commands.Display;

/// <summary>The examples in the help of each command.</summary>
internal static class CommandExamples
{
    private static readonly Dictionary<string, string[]> _examples = new(StringComparer.Ordinal)
    {
        ["chirps"] = ["chirps demo", "chirps run --config chirps.toml", "chirps members --node http://10.0.0.7:8080", "eval \"$(chirps completion bash)\""],
        ["chirps run"] = [
            "chirps run --config chirps.toml",
            "chirps run --seed 127.0.0.1:42000",
            "chirps run --Chirps:Limits:ControlBytes=8MiB",
            "Chirps__Mesh__NodeId=node-3 chirps run"],
        ["chirps demo"] = ["chirps demo", "chirps demo --nodes 7 --keep"],
        ["chirps test"] = ["./chirps test"],
        ["chirps bench"] = ["./chirps bench"],
        ["chirps status"] = ["chirps status", "chirps status --json | jq .ready"],
        ["chirps members"] =
        [
            "chirps members",
            "chirps members node-2",
            "chirps members --role db --names",
            "chirps members --json | jq '.members[] | select(.state != \"Alive\")'",
            "chirps members --node https://node-2:8080 --ca ca.crt --token-file token",
        ],
        ["chirps watch"] = ["chirps watch", "chirps watch --json --count 1", "chirps watch --exec ./update-load-balancer"],
        ["chirps send"] = [
            "chirps send node-2 'hello' --topic greetings",
            "chirps send node-2 --file snapshot.bin -t raft --lane bulk --deadline 30s",
            "echo hello | chirps send node-2 -t greetings -p Ephemeral --json"],
        ["chirps broadcast"] = ["chirps broadcast 'reload' --topic commands", "chirps broadcast 'tick' -t clock -p Ephemeral"],
        ["chirps emit"] = ["chirps emit 'order 7' --topic orders.created.eu", "chirps emit '21.5' -t sensors.hall -p Ephemeral"],
        ["chirps ask"] = ["chirps ask version ''", "chirps ask inventory 'sku-7' --deadline 2s --json"],
        ["chirps reach"] = ["chirps reach", "chirps reach --json | jq 'select(.problem)'"],
        ["chirps subscribe"] = ["chirps subscribe greetings", "chirps subscribe greetings --json | jq -r .text"],
        ["chirps state"] = ["chirps state list", "chirps state set role/leader yes --ttl 30s"],
        ["chirps state list"] = ["chirps state list", "chirps state list --of node-2 --json"],
        ["chirps state get"] = ["chirps state get role/leader", "chirps state get role/leader --of node-2"],
        ["chirps state set"] = ["chirps state set role/leader yes", "chirps state set lease/7 held --ttl 30s"],
        ["chirps state delete"] = ["chirps state delete role/leader"],
        ["chirps state watch"] = ["chirps state watch", "chirps state watch role/ --json"],
        ["chirps join"] = ["chirps join 10.0.0.7:42000 10.0.0.8:42000"],
        ["chirps leave"] = ["chirps leave", "chirps leave --node http://127.0.0.1:8081"],
        ["chirps publish"] = ["chirps publish orders '{\"id\":7}' --key customer-12", "chirps publish orders --file order.json --json"],
        ["chirps replay"] = ["chirps replay orders", "chirps replay orders --from 2026-01-31T12:00:00Z --follow", "chirps replay orders --from 17 --partition 0 --count 10 --json"],
        ["chirps channels"] = ["chirps channels", "chirps channels orders --json", "chirps channels orders.dead --resend"],
        ["chirps channels copy"] = ["chirps channels copy --from run/iggy/node-1 --to 'iggy://iggy@db:8090?password-env=IGGY_PASSWORD'"],
        ["chirps lag"] = ["chirps lag orders", "chirps lag orders --max 1000 --json"],
        ["chirps lock"] = ["chirps lock nightly -- ./backup.sh", "chirps lock nightly --wait 0s -- ./backup.sh", "chirps lock nightly --once-per 20h --grace 30s -- ./backup.sh"],
        ["chirps leases"] = ["chirps leases", "chirps leases --json | jq '.leases[].holder'"],
        ["chirps leases revoke"] = ["chirps leases revoke nightly"],
        ["chirps leases rewind"] = ["chirps leases rewind nightly"],
        ["chirps leases bootstrap"] = ["chirps leases bootstrap --node http://10.0.0.7:8080"],
        ["chirps leases found"] = ["chirps leases found --node http://10.0.0.7:8080"],
        ["chirps leases recover"] = ["chirps leases recover --node http://10.0.0.7:8080"],
        ["chirps config"] = ["chirps config check --config chirps.toml", "chirps config show --changed"],
        ["chirps config check"] = ["chirps config check --config chirps.toml", "chirps config check --json"],
        ["chirps config show"] = ["chirps config show --config chirps.toml", "chirps config show --changed", "chirps config show Chirps:Limits --json"],
        ["chirps config explain"] = ["chirps config explain ControlBytes", "chirps config explain Chirps:Swim"],
        ["chirps certs"] = ["chirps certs init", "chirps certs issue node-1 node-2", "chirps certs show"],
        ["chirps certs init"] = ["chirps certs init --directory certs"],
        ["chirps certs issue"] = ["chirps certs issue node-1 node-2 --cluster prod", "chirps certs issue node-1 --ip 10.0.0.7 --days 30"],
        ["chirps certs rotate"] = ["chirps certs rotate node-1", "chirps certs rotate --all", "chirps certs rotate --authority"],
        ["chirps certs invite"] = ["chirps certs invite --names worker-1", "chirps certs invite --names 'worker-*' --for 1h --count 5"],
        ["chirps certs revoke"] = ["chirps certs revoke worker-1", "chirps certs revoke --invitation 3f9a02c417bd"],
        ["chirps certs show"] = ["chirps certs show", "chirps certs show --json"],
        ["chirps keys"] = ["chirps keys new", "chirps keys list"],
        ["chirps keys new"] = ["chirps keys new --file membership.keys"],
        ["chirps keys add"] = ["chirps keys add other.keys"],
        ["chirps keys use"] = ["chirps keys use 2"],
        ["chirps keys remove"] = ["chirps keys remove 1"],
        ["chirps keys rotate"] = ["chirps keys rotate --node http://10.0.0.7:8080"],
        ["chirps keys retire"] = ["chirps keys retire --node http://10.0.0.7:8080"],
        ["chirps keys list"] = ["chirps keys list"],
        ["chirps iggy"] = ["chirps iggy backup store.tar", "chirps iggy serve"],
        ["chirps iggy check"] = ["chirps iggy check 'iggy://iggy@db:8090?password-env=IGGY_PASSWORD'"],
        ["chirps iggy backup"] = ["chirps iggy backup store.tar --node http://10.0.0.7:8080"],
        ["chirps iggy restore"] = ["chirps iggy restore store.tar --data run/iggy/node-1"],
        ["chirps iggy move"] = ["chirps iggy move node-2 --node http://10.0.0.7:8080"],
        ["chirps iggy take-over"] = ["chirps iggy take-over --node http://10.0.0.8:8080"],
        ["chirps iggy serve"] = ["CHIRPS_IGGY_PASSWORD=secret chirps iggy serve --listen 127.0.0.1:8090"],
        ["chirps completion"] = ["eval \"$(chirps completion bash)\"", "chirps completion zsh > ~/.zfunc/_chirps", "chirps completion fish > ~/.config/fish/completions/chirps.fish"],
    };

    /// <summary>Returns the examples of a command.</summary>
    /// <param name="path">The full command, starting with the program's name: <c>chirps state get</c>.</param>
    public static IReadOnlyList<string> Of(string path) => _examples.GetValueOrDefault(path) ?? [];
}
