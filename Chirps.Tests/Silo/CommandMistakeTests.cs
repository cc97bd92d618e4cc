using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Client;
using DemoTools;

namespace Chirps.Tests.Silo;

/// <summary>Messages and exit codes of commands that fail before they reach a node. The tests do not start a silo.</summary>
public sealed class CommandMistakeTests
{
    [Fact]
    public async Task An_address_without_a_node_gives_exit_code_3_and_one_line_that_says_what_to_do()
    {
        var port = FreePort.Take();

        var none = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", $"127.0.0.1:{port}");

        Assert.Equal((ExitCode.Unreachable, ""), (none.Code, none.Output));
        Assert.Contains($"no node answers at http://127.0.0.1:{port}/", Assert.Single(none.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
        Assert.Contains(NodeAccess.AddressVariable, none.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_warns_of_a_missing_program_before_the_first_change()
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "watch", "--exec", "./missing", "--node", $"127.0.0.1:{FreePort.Take()}");

        Assert.Equal(ExitCode.Unreachable, typed.Code);
        Assert.StartsWith("chirps: warning: --exec: ./missing does not exist", typed.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("lag", "@daily")]
    [InlineData("replay", "@daily")]
    [InlineData("ask", "@daily", "@all")]
    [InlineData("state", "set", "owner", "@alice")]
    public async Task An_argument_that_starts_with_an_at_sign_is_not_read_as_a_file(params string[] arguments)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, [.. arguments, "--node", $"127.0.0.1:{FreePort.Take()}"]);

        Assert.Equal(ExitCode.Unreachable, typed.Code);
    }

    [Theory]
    [InlineData("unknown command 'mebers'. Did you mean 'members'?", "mebers")]
    [InlineData("unknown option '--jsn'. Did you mean '--json'?", "members", "--jsn")]
    [InlineData("Option '--topic' is required", "send", "solo", "hi")]
    [InlineData("1ms to 10m, not '5'", "send", "solo", "hi", "-t", "t", "--deadline", "5")]
    [InlineData("urgent, bulk", "send", "solo", "hi", "-t", "t", "--lane", "fast")]
    [InlineData("either the text or --file", "send", "solo", "hi", "-t", "t", "--file", "x")]
    [InlineData("is not a valid name", "send", "no spaces", "hi", "-t", "t")]
    [InlineData("is not the address of a node", "members", "--node", "ftp://x")]
    [InlineData("--token-file", "members", "--token-file", "does-not-exist")]
    [InlineData("--ca", "members", "--ca", "does-not-exist")]
    [InlineData("a command is required", "state")]
    [InlineData("the argument <channel> is required", "lag")]
    [InlineData("specify --from and --to", "channels", "copy", "--from", "x")]
    [InlineData("with iggy:// or postgres:// for a server, or with ./", "channels", "copy", "--from", "x", "--to", "127.0.0.1:8090")]
    [InlineData("--to looks like an address", "channels", "copy", "--from", "x", "--to", "iggy:/host")]
    [InlineData("--from looks like an address", "channels", "copy", "--from", "me:secret@host", "--to", "x")]
    [InlineData("nor a directory with a store", "channels", "copy", "--from", "./host:8090", "--to", "iggy/node-1")]
    [InlineData("at least 1", "watch", "--count", "0")]
    [InlineData("./chirps bench", "bench")]
    [InlineData("--Chirps:", "run", "--Chrips:Mesh:NodeId=a")]
    public async Task An_invalid_command_line_gives_exit_code_2_and_says_what_is_valid(string error, params string[] arguments)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, arguments);

        Assert.Equal((ExitCode.Usage, ""), (typed.Code, typed.Output));
        Assert.Contains(error, typed.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--profile takes Control, Ephemeral or Durable, not 'Foo'.", "send", "solo", "hi", "-t", "t", "-p", "Foo")]
    [InlineData("--profile takes Control, Ephemeral or Durable, not '7'.", "broadcast", "hi", "-t", "t", "-p", "7")]
    [InlineData("--durability takes Fsync, Interval or None, not 'Foo'.", "iggy", "serve", "--durability", "Foo")]
    [InlineData("shell takes bash, zsh or fish, not 'tcsh'.", "completion", "tcsh")]
    [InlineData("--id takes a UUID, not 'foo'.", "send", "solo", "hi", "-t", "t", "--id", "foo")]
    [InlineData("--count takes a whole number, not 'x'.", "send", "solo", "hi", "-t", "t", "--count", "x")]
    [InlineData("--max takes a whole number, not 'x'.", "lag", "orders", "--max", "x")]
    [InlineData("--partition takes a whole number, not 'x'.", "replay", "orders", "--partition", "x")]
    [InlineData("--token: invalid token", "members", "--token", "a\nb")]
    [InlineData("--token: invalid token", "members", "--token", "tökén")]
    [InlineData("--token: the token is empty", "members", "--token", "")]
    [InlineData("--token-file: . is a directory", "members", "--token-file", ".")]
    [InlineData("--token-file needs a path", "members", "--token-file", "")]
    [InlineData("--ca needs a path", "members", "--ca", "")]
    [InlineData("--ca: . is a directory", "members", "--ca", ".")]
    [InlineData("--file needs a path", "send", "solo", "-t", "t", "--file", "")]
    [InlineData("--file: . is a directory", "send", "solo", "-t", "t", "--file", ".")]
    [InlineData("--config needs a path", "config", "show", "--config", "")]
    [InlineData("--directory needs a path", "certs", "show", "--directory", "")]
    [InlineData("from needs a path", "keys", "add", "")]
    [InlineData("--password-file: . is a directory", "iggy", "serve", "--password-file", ".")]
    [InlineData("'no de' is not a valid name", "send", "no\nde", "hi", "-t", "t")]
    [InlineData("'a [31mb' is not the address of a node", "members", "--node", "a\u001b[31mb")]
    [InlineData("only scheme, host, port and path are allowed: http://127.0.0.1:1/prefix;", "members", "--node", "http://127.0.0.1:1/prefix?more")]
    [InlineData("only scheme, host, port and path are allowed: http://127.0.0.1:1;", "members", "--node", "http://me:s3cret@127.0.0.1:1")]
    public async Task An_invalid_value_gives_exit_code_2_and_one_line_that_says_what_is_valid(string error, params string[] arguments)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, arguments);

        Assert.Equal((ExitCode.Usage, ""), (typed.Code, typed.Output));
        Assert.Contains(error, typed.ErrorLine, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", typed.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(typed.ErrorLine, char.IsControl);
    }
}
