using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Client;
using Chirps.Tests.Iggy.Disks;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>How commands handle unexpected responses of a server, and the token that they send.</summary>
public sealed class NodeClientTests : IAsyncLifetime
{
    private WebApplication _server = null!;
    private Func<HttpContext, Task> _answer = _ => Task.CompletedTask;
    private string _address = "";

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        _server = builder.Build();
        _server.Run(context => _answer(context));
        await _server.StartAsync();
        _address = _server.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
    }

    public async Task DisposeAsync()
    {
        await _server.StopAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(401, "", ExitCode.Refused, "requires a token")]
    [InlineData(403, """{"error":"requests from other sites are rejected (Origin)"}""", ExitCode.Refused, "refuses the request, not the token: requests from other sites are rejected (Origin)")]
    [InlineData(403, "", ExitCode.Refused, "refuses the request, not the token")]
    [InlineData(400, """{"error":"topic: is needed"}""", ExitCode.Usage, "topic: is needed")]
    [InlineData(404, """{"error":"no channel 'x'"}""", ExitCode.Negative, "no channel 'x'")]
    [InlineData(404, "", ExitCode.Failed, "another program or another version")]
    [InlineData(503, """{"error":"no server is known"}""", ExitCode.Failed, "no server is known")]
    [InlineData(500, "oops", ExitCode.Failed, "its log says why")]
    [InlineData(200, "<html>", ExitCode.Failed, "cannot be read")]
    public async Task Each_kind_of_refusal_has_its_exit_code_and_says_why(int status, string body, int code, string error)
    {
        _answer = context =>
        {
            context.Response.StatusCode = status;
            context.Response.ContentType = "application/json";
            return context.Response.WriteAsync(body);
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", _address);

        Assert.Equal((code, ""), (typed.Code, typed.Output));
        Assert.Contains(error, typed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_untrusted_certificate_and_a_port_without_TLS_have_different_remedies()
    {
        using var key = ECDsa.Create();
        using var made = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var certificate = X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener => listener.UseHttps(certificate)));
        await using var secured = builder.Build();
        await secured.StartAsync();

        var untrusted = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", secured.Urls.First());
        var plain = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", _address.Replace("http:", "https:", StringComparison.Ordinal));

        Assert.Contains("specify the authority with --ca (The remote certificate is invalid", untrusted.Error, StringComparison.Ordinal);
        Assert.Contains("if it serves plain HTTP, use http://", plain.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("status", "--json")]
    public async Task A_node_that_is_not_ready_says_why_and_needs_no_token_for_it(params string[] command)
    {
        _answer = context =>
        {
            context.Response.StatusCode = context.Request.Path == "/readyz" ? 503 : 401;
            return context.Response.WriteAsync("not ready\n+ joined: ok\n- iggy: no server can be reached\n");
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, [.. command, "--node", _address]);

        Assert.Equal((ExitCode.Negative, ""), (typed.Code, typed.Error));
        var expected = command.Length == 1
            ? "Not ready. durable messages: no server can be reached."
            : """{"name":"iggy","isGood":false,"text":"no server can be reached"}""";
        Assert.Contains(expected, typed.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("members")]
    [InlineData("channels")]
    [InlineData("leases")]
    [InlineData("reach")]
    [InlineData("lag", "c")]
    [InlineData("publish", "c", "text")]
    [InlineData("state", "set", "k", "v")]
    public async Task The_JSON_of_another_program_is_reported_in_one_line(params string[] command)
    {
        foreach (var body in new[] { "", "null", "{}", """{"status":"ok"}""" })
        {
            _answer = context => context.Response.WriteAsync(body);

            var typed = await RunningSilo.TypeAsync(CancellationToken.None, [.. command, "--node", _address]);

            Assert.Equal((ExitCode.Failed, ""), (typed.Code, typed.Output));
            Assert.Contains("another program", typed.ErrorLine, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_status_warns_of_a_refused_token()
    {
        _answer = context =>
        {
            context.Response.StatusCode = context.Request.Path == "/readyz" ? 200 : 401;
            return context.Response.WriteAsync("ready\n");
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "status", "--token", "wrong", "--node", _address);

        Assert.Equal(ExitCode.Ok, typed.Code);
        Assert.Contains("refuses the token", typed.ErrorLine, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_accepts_connections_but_never_responds_is_reported_as_unreachable()
    {
        _answer = static context => Task.Delay(Timeout.Infinite, context.RequestAborted);
        using var client = new NodeClient(new Uri(_address), null, null) { CheckAfter = TimeSpan.FromMilliseconds(50), CheckTimeout = TimeSpan.FromMilliseconds(50) };

        var given = await Assert.ThrowsAsync<CommandException>(() => client.GetAsync<object>("/api/members", CancellationToken.None));

        Assert.Equal(ExitCode.Unreachable, given.ExitCode);
        Assert.Contains("accepts connections but does not answer", given.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_request_is_awaited_while_the_node_is_alive()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var questions = 0;
        _answer = async context =>
        {
            if (context.Request.Path == "/healthz")
            {
                _ = Interlocked.Increment(ref questions) == 2 && asked.TrySetResult();
                return;
            }

            await asked.Task;
            await context.Response.WriteAsync("7");
        };
        using var client = new NodeClient(new Uri(_address), null, null) { CheckAfter = TimeSpan.FromMilliseconds(50), CheckTimeout = MeshFixture.WaitTimeout };

        Assert.Equal(7, await client.GetAsync<int>("/api/members", CancellationToken.None));
    }

    [Fact]
    public async Task A_reason_that_only_newer_nodes_know_is_shown_as_unknown()
    {
        _answer = context =>
        {
            context.Response.ContentType = "application/json";
            return context.Response.WriteAsync("""{"receipt":{"outcome":"Rejected","messageId":"00000000-0000-0000-0000-000000000001","reason":"TooHot"},"outcomes":{"Rejected:TooHot":1}}""");
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "send", "b", "hello", "-t", "t", "--node", _address);

        Assert.Equal((ExitCode.Negative, ""), (typed.Code, typed.Error));
        Assert.StartsWith("Rejected (UnknownReason) ", typed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_duration_of_a_send_is_measured_by_the_node()
    {
        _answer = context =>
        {
            context.Response.Headers["Server-Timing"] = "node;dur=7123.4";
            return context.Response.WriteAsJsonAsync(new { outcomes = new { Delivered = 1 }, receipt = new { outcome = "Delivered", reason = "None", messageId = Guid.NewGuid() } });
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "send", "b", "hi", "-t", "t", "--node", _address);

        Assert.StartsWith("Delivered in 7.1 s", typed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_token_from_a_file_is_sent_and_its_refusal_is_reported()
    {
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "s3cret\n");
        var seen = "";
        _answer = context =>
        {
            seen = context.Request.Headers.Authorization.ToString();
            context.Response.StatusCode = 401;
            return Task.CompletedTask;
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", _address, "--token-file", file);
        File.Delete(file);

        Assert.Equal("Bearer s3cret", seen);
        Assert.Equal(ExitCode.Refused, typed.Code);
        Assert.Contains("refuses the token", typed.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", typed.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("  \n")]
    [InlineData("a\u0001b\n")]
    [InlineData("tökén\n")]
    [InlineData("two words\n")]
    [InlineData("\nsecond-line")]
    [InlineData(null)]
    public async Task A_file_without_a_valid_token_is_reported_without_its_content(string? content)
    {
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, content ?? new string('x', 5000));

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", _address, "--token-file", file);
        File.Delete(file);

        Assert.Equal((ExitCode.Usage, ""), (typed.Code, typed.Output));
        Assert.Contains(file, typed.ErrorLine, StringComparison.Ordinal);
        Assert.DoesNotContain("second-line", typed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stream_that_the_node_ends_is_exit_code_3()
    {
        _answer = async context =>
        {
            context.Response.ContentType = "text/event-stream";
            await context.Response.Body.WriteAsync(Encoding.UTF8.GetBytes("event: subscribed\ndata: {}\n\n"));
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "watch", "--node", _address);

        Assert.Equal(ExitCode.Unreachable, typed.Code);
        Assert.Contains("closed the stream", typed.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_publish_shows_partition_and_offset()
    {
        _answer = context => context.Response.WriteAsync(
            """{"outcomes":{"Persisted":1},"receipt":{"outcome":"Persisted","messageId":"57c826e4-e424-cfa7-0000-000000000001","reason":"None","partition":2,"offset":17}}""");

        var words = await RunningSilo.TypeAsync(CancellationToken.None, "publish", "orders", "hi", "--node", _address);
        var json = await RunningSilo.TypeAsync(CancellationToken.None, "publish", "orders", "hi", "--json", "--node", _address);

        Assert.Contains("partition 2, offset 17", words.Output, StringComparison.Ordinal);
        Assert.Equal((0, 17, 2), (json.Code, json.Json.GetProperty("offset").GetInt32(), json.Json.GetProperty("partition").GetInt32()));
    }

    [Fact]
    public async Task A_replay_shows_messages_names_gaps_and_ends_where_the_channel_ends()
    {
        const string Stream = """
            event: subscribed
            data: {}

            event: gap
            data: {"partition":0,"wanted":0,"first":4,"next":5}

            event: message
            data: {"partition":0,"offset":4,"storedAt":"2026-01-31T12:00:00Z","from":"node-1","topic":"t","key":"k","messageId":null,"base64":"aGk=","text":"hi"}

            event: end
            data: {"messages":1}


            """;
        _answer = context =>
        {
            context.Response.ContentType = "text/event-stream";
            return context.Response.WriteAsync(Stream);
        };

        var words = await RunningSilo.TypeAsync(CancellationToken.None, "replay", "orders", "--node", _address);
        var json = await RunningSilo.TypeAsync(CancellationToken.None, "replay", "orders", "--json", "--node", _address);

        Assert.Equal(ExitCode.Ok, words.Code);
        Assert.Equal("0:4         2026-01-31 12:00:00.000Z  node-1        [k] hi", Assert.Single(words.Lines).TrimEnd());
        Assert.Contains("offsets 0 to 3 are no longer stored", words.Error, StringComparison.Ordinal);
        Assert.Equal(["gap", "message"], json.Lines.Select(line => System.Text.Json.JsonElement.Parse(line).EnumerateObject().Single().Name));
    }

    [Fact]
    public async Task A_node_without_https_is_named_as_such()
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "members", "--node", _address.Replace("http:", "https:", StringComparison.Ordinal));

        Assert.Equal(ExitCode.Unreachable, typed.Code);
        Assert.Contains("use http://", typed.ErrorLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10", ExitCode.Ok)]
    [InlineData("2", ExitCode.Negative)]
    public async Task Messages_that_nobody_reads_count_as_a_lag(string most, int code)
    {
        _answer = context => context.Response.WriteAsync(context.Request.Path == "/api/lag"
            ? """{"channel":"orders","consumers":[]}"""
            : """{"server":{"connected":true,"stream":"demo"},"outbox":{"messages":0,"bytes":0,"messagesMax":1,"bytesMax":1},"channels":[{"name":"orders","messages":3,"sizeBytes":90,"partitions":[]}]}""");

        Assert.Equal(code, (await RunningSilo.TypeAsync(CancellationToken.None, "lag", "orders", "--max", most, "--node", _address)).Code);
    }

    [Theory]
    [InlineData("10", ExitCode.Ok)]
    [InlineData("2", ExitCode.Negative)]
    public async Task A_lag_beyond_what_is_allowed_is_exit_code_1(string most, int code)
    {
        _answer = context => context.Response.WriteAsync(
            """{"channel":"orders","consumers":[{"consumer":"r","group":false,"lag":3,"partitions":[{"partition":0,"storedOffset":16,"nextOffset":20,"lag":3}]}]}""");

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "lag", "orders", "--max", most, "--node", _address);

        Assert.Equal(code, typed.Code);
        Assert.Contains("furthest behind by 3", typed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Channels_are_listed_with_the_server_and_the_outbox()
    {
        _answer = context => context.Response.WriteAsync(
            """
            {"server":{"connected":true,"url":"127.0.0.1:8090","host":"node-1","stream":"demo"},"outbox":{"messages":0,"bytes":0,"messagesMax":100000,"bytesMax":268435456},
             "channels":[{"name":"orders","messages":12,"sizeBytes":3456,"partitions":[{"partition":0,"firstOffset":0,"nextOffset":12,"messages":12,"sizeBytes":3456}]}]}
            """);

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "channels", "--node", _address);

        Assert.Equal(ExitCode.Ok, typed.Code);
        Assert.Contains("3.4 KiB", typed.Output, StringComparison.Ordinal);
        Assert.Contains("hosted by node-1: connected", typed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_server_the_channels_command_shows_what_the_node_knows()
    {
        _answer = context =>
        {
            context.Response.StatusCode = 503;
            return context.Response.WriteAsync(
                """{"error":"node-1 is down","server":{"connected":false,"url":"127.0.0.1:8090","host":"node-1","stream":"demo"},"outbox":{"messages":7,"bytes":90,"messagesMax":10,"bytesMax":100}}""");
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "channels", "--node", _address);

        Assert.Equal((ExitCode.Failed, "chirps: the channels cannot be shown: node-1 is down"), (typed.Code, typed.ErrorLine));
        Assert.Contains("hosted by node-1: NOT connected. Outbox: 7 of 10 messages", typed.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET")]
    [InlineData("DELETE", "--delete", "--yes")]
    public async Task Without_from_and_to_copy_is_the_name_of_a_channel(string method, params string[] options)
    {
        var requested = "";
        _answer = context =>
        {
            requested = $"{context.Request.Method} {context.Request.Path}{context.Request.QueryString}";
            return context.Response.WriteAsync("{}");
        };

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, ["channels", "copy", "--json", "--node", _address, .. options]);

        Assert.Equal((ExitCode.Ok, $"{method} /api/channels?name=copy"), (typed.Code, requested));
    }

    [Theory]
    [InlineData("<html>Please log in</html>")]
    [InlineData("")]
    public async Task An_answer_that_is_no_backup_does_not_replace_the_last_one(string answer)
    {
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "the last backup");
        _answer = context => context.Response.WriteAsync(answer);

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "iggy", "backup", file, "--node", _address);

        var kept = await File.ReadAllTextAsync(file);
        File.Delete(file);
        Assert.Equal((ExitCode.Failed, "the last backup"), (typed.Code, kept));
    }

    [Fact]
    public async Task Backups_of_a_damaged_store_do_not_destroy_the_last_intact_one()
    {
        var folder = Directory.CreateTempSubdirectory("chirps-backup-").FullName;
        var file = Path.Combine(folder, "store.tar");
        var intact = await StoreKit.FillAsync(Path.Combine(folder, "store"), "first", "second");
        byte[] damaged = [.. intact];
        damaged[damaged.AsSpan().IndexOf("first"u8)] ^= 1;

        foreach (var archive in new[] { intact, damaged, damaged })
        {
            _answer = context => context.Response.Body.WriteAsync(archive).AsTask();
            await RunningSilo.TypeAsync(CancellationToken.None, "iggy", "backup", file, "--node", _address);
        }

        var saved = Directory.GetFiles(folder).Order().Select(File.ReadAllBytes).ToArray();
        Directory.Delete(folder, recursive: true);
        Assert.Equal([damaged, intact], saved);
    }
}
