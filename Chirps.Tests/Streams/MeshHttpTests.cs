using System.Net;
using System.Security.Cryptography;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Quic;
using Chirps.Tests.Documents;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Greetings;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StreamJsonRpc;

namespace Chirps.Tests.Streams;

/// <summary>HTTP and protocols based on it over the mesh, used as in user programs.</summary>
public sealed class MeshHttpTests : IAsyncLifetime
{
    private const int LargeBytes = 900_000;

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-http-").FullName;
    private readonly List<WebApplication> _apps = [];
    private readonly WarningWatch _warnings = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _warnings.BeginTeardown();
        foreach (var app in _apps)
        {
            await app.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(TransportProvider.Auto, "1.1", "HTTP/1.1")]
    [InlineData(TransportProvider.Auto, "2.0", "HTTP/2")]
    [InlineData(TransportProvider.Tcp, "1.1", "HTTP/1.1")]
    [InlineData(TransportProvider.Tcp, "2.0", "HTTP/2")]
    [Trait("Group", "waits")]
    public async Task A_node_is_called_by_its_name_and_knows_who_calls(TransportProvider provider, string version, string protocol)
    {
        var (_, caller) = await StartPairAsync(provider);
        using var http = Client(caller, version);

        Assert.Equal($"node-2, https, {protocol}", await http.GetStringAsync("http://node-1/caller"));
        Assert.Equal("node-2", await http.GetStringAsync("http://NODE-1/secret"));
        Assert.Equal("here", await http.GetStringAsync("http://node-1/moved"));
        using var forbidden = await http.GetAsync("http://node-1/others");
        Assert.Equal(HttpStatusCode.Forbidden, forbidden.StatusCode);
        var nobody = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetStringAsync("http://node-3/secret"));
        Assert.Equal(MeshStreamFailure.UnknownNode, Assert.IsType<MeshStreamException>(nobody.InnerException).Failure);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_programs_other_addresses_stay_open_and_their_callers_are_anonymous()
    {
        var (server, _) = await StartPairAsync(TransportProvider.Auto);
        var address = server.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = new Uri(address) };

        Assert.Equal("nobody, http, HTTP/1.1", await http.GetStringAsync("/caller"));
        using var refused = await http.GetAsync("/secret");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        using var moved = await http.GetAsync("/moved");
        Assert.Equal(HttpStatusCode.TemporaryRedirect, moved.StatusCode);
    }

    [Fact]
    public async Task Requests_of_another_node_do_not_count_as_local()
    {
        var (_, caller) = await StartPairAsync(TransportProvider.Auto);
        using var http = Client(caller, "1.1");
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://node-1/chirps/metrics") { Headers = { Host = "localhost" } };

        using var response = await http.SendAsync(request);

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Theory]
    [InlineData("1.1", "http")]
    [InlineData("2.0", "http")]
    [InlineData("1.1", "https")]
    [InlineData("2.0", "https")]
    [Trait("Group", "waits")]
    public async Task Bodies_of_any_length_arrive_whole(string version, string scheme)
    {
        var (_, caller) = await StartPairAsync(TransportProvider.Auto);
        using var http = Client(caller, version);
        var data = RandomNumberGenerator.GetBytes(20_000_000);

        using var response = await http.PostAsync($"{scheme}://node-1/echo", new ByteArrayContent(data));

        Assert.Equal(SHA256.HashData(data), SHA256.HashData(await response.Content.ReadAsByteArrayAsync()));
    }

    [Theory]
    [InlineData("1.1", "http")]
    [InlineData("2.0", "http")]
    [InlineData("1.1", "https")]
    [Trait("Group", "waits")]
    public async Task A_request_that_is_cancelled_ends_at_the_server(string version, string scheme)
    {
        var (server, caller) = await StartPairAsync(TransportProvider.Auto);
        var state = server.Services.GetRequiredService<Waiting>();
        using var http = Client(caller, version);
        using var stop = new CancellationTokenSource();

        var calling = http.GetStringAsync($"{scheme}://node-1/wait", stop.Token);
        await state.Begun.Task.WaitAsync(MeshFixture.WaitTimeout);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calling);
        await state.Aborted.Task.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Theory]
    [InlineData("1.1", "HTTP/1.1")]
    [InlineData("2.0", "HTTP/2")]
    public async Task Links_redirects_and_secure_cookies_of_the_server_work(string version, string protocol)
    {
        var (_, caller) = await StartPairAsync(TransportProvider.Auto);
        using var http = Client(caller, version);

        using var created = await http.PostAsync("http://node-1/orders", content: null);
        using var login = await http.GetAsync("https://node-1/login");

        Assert.Equal(new Uri("https://node-1/caller"), created.Headers.Location);
        Assert.Equal($"node-2, https, {protocol}", await http.GetStringAsync(created.Headers.Location));
        Assert.Equal("alice", await login.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    [Trait("Group", "waits")]
    public async Task Requests_of_a_burst_wait_for_a_connection_and_leave_room_for_others(TransportProvider provider)
    {
        var (server, caller) = await StartPairAsync(provider);
        var gate = server.Services.GetRequiredService<Waiting>();
        using var accepting = server.Services.GetRequiredService<IMesh>().AcceptStreams("other", static (_, _) => Task.CompletedTask);
        using var http = Client(caller, "1.1");
        using var second = Client(caller, "1.1");
        using var channel = GrpcChannel.ForAddress("http://node-1", new GrpcChannelOptions { HttpHandler = caller.CreateHandler("api"), DisposeHttpClient = true });

        var burst = Enumerable.Range(0, 1500).Select(_ => http.GetStringAsync("http://node-1/gate")).ToList();
        await MeshFixture.Eventually("the handler has all its connections", () => gate.Arrived == 900);
        var answer = await new Greeter.GreeterClient(channel).GreetAsync(new Greeting { Text = "hello" });
        burst.AddRange(Enumerable.Range(0, 200).Select(_ => second.GetStringAsync("http://node-1/gate")));
        await MeshFixture.Eventually("the service has no room left", () => gate.Arrived == 999);
        await (await caller.OpenStreamAsync(new NodeId("node-1"), "other")).DisposeAsync();
        gate.Opened.SetResult();

        Assert.Equal("hello, node-2", answer.Text);
        Assert.All(await Task.WhenAll(burst), static text => Assert.Equal("passed", text));
    }

    [Theory]
    [InlineData(TransportProvider.Auto, "1.1", "http")]
    [InlineData(TransportProvider.Auto, "2.0", "https")]
    [InlineData(TransportProvider.Tcp, "1.1", "https")]
    [InlineData(TransportProvider.Tcp, "2.0", "http")]
    [Trait("Group", "waits")]
    public async Task A_graceful_stop_delivers_the_answers_that_were_written(TransportProvider provider, string version, string scheme)
    {
        var (server, caller) = await StartPairAsync(provider);
        var answers = server.Services.GetRequiredService<Waiting>();
        using var handler = caller.CreateHandler("api");
        handler.InitialHttp2StreamWindowSize = 1 << 20;
        using var http = Client(handler, version);
        using var response = await http.GetAsync($"{scheme}://node-1/large", HttpCompletionOption.ResponseHeadersRead);
        await answers.Begun.Task.WaitAsync(MeshFixture.WaitTimeout);

        // The answer is larger than the window, so that a part of it waits at the server until it is read.
        var stopping = server.StopAsync();
        await MeshFixture.Eventually("the server has left", () => caller.Members.Any(static member => member.State == MemberState.Left));
        await Base.Waits.ForAnyAsync([stopping], TimeSpan.FromMilliseconds(300)); // a server that does not wait has ended by then

        Assert.Equal(LargeBytes, (await response.Content.ReadAsByteArrayAsync()).Length);
        await stopping;
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_graceful_stop_waits_for_bytes_that_are_in_the_buffers_of_TCP()
    {
        var listen = MeshFixture.ReservedAddress();
        using var slow = new TcpProxy(IPEndPoint.Parse(listen)) { BytesPerSecond = 500_000 };
        var server = await StartAsync("node-1", TransportProvider.Tcp, configure: options => (options.Mesh.ListenAddress, options.Mesh.AdvertiseAddress) = (listen, slow.EndPoint.ToString()));
        var caller = await JoinAsync(server, TransportProvider.Tcp);
        using var http = Client(caller, "1.1");
        var calling = http.GetByteArrayAsync("http://node-1/large");
        await server.Services.GetRequiredService<Waiting>().Begun.Task.WaitAsync(MeshFixture.WaitTimeout);

        await server.StopAsync();

        Assert.Equal(LargeBytes, (await calling).Length);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_examples_of_the_manual_work_after_a_restart_of_the_peer()
    {
        var client = await StartAsync("node-1", TransportProvider.Auto);
        var mesh = client.Services.GetRequiredService<IMesh>();
        var server = await StartPeerAsync();
        var (channel, hub) = StreamExample.Connect(mesh);
        using var grpc = channel;
        await using var signalR = hub;
        var reconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        hub.Reconnected += _ => Task.FromResult(reconnected.TrySetResult());
        await hub.StartAsync();
        await UseAllAsync();

        await server.StopAsync();
        server = await StartPeerAsync();

        await reconnected.Task.WaitAsync(MeshFixture.WaitTimeout);
        await UseAllAsync();

        async Task<WebApplication> StartPeerAsync()
        {
            var peer = await StartAsync("node-2", TransportProvider.Auto);
            var self = peer.Services.GetRequiredService<IMesh>().Self;
            await MeshFixture.Eventually("the peer is known", () => mesh.Members.Any(member => member.State == MemberState.Alive && member.Address == self.Address));
            return peer;
        }

        async Task UseAllAsync()
        {
            var peer = server.Services.GetRequiredService<IMesh>();
            using var copy = new MemoryStream();
            using var files = StreamExample.AcceptFile(peer, copy);
            using var calls = StreamExample.AcceptCalls(peer, new Calculator());

            Assert.Equal("1", await StreamExample.CallAsync(client.Services.GetRequiredService<IHttpClientFactory>()));
            Assert.Equal("hello, node-1", (await new Greeter.GreeterClient(channel).GreetAsync(new Greeting { Text = "hello" })).Text);
            await hub.InvokeAsync("Say", "hello");
            await StreamExample.SendFileAsync(mesh, new MemoryStream(new byte[1000]), CancellationToken.None);
            Assert.Equal(1000, copy.Length);
            Assert.Equal(5, await StreamExample.CallMethodAsync(mesh));
        }
    }

    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public async Task gRPC_runs_over_the_mesh(string scheme)
    {
        var (_, caller) = await StartPairAsync(TransportProvider.Auto);
        using var channel = GrpcChannel.ForAddress($"{scheme}://node-1", new GrpcChannelOptions { HttpHandler = caller.CreateHandler("api"), DisposeHttpClient = true });

        var answer = await new Greeter.GreeterClient(channel).GreetAsync(new Greeting { Text = "hello" }).ResponseAsync.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal("hello, node-2", answer.Text);
    }

    [Fact]
    [Expects(LogEvent.NameInvalidInUri)]
    public async Task A_node_whose_name_is_invalid_in_a_URI_reports_it()
    {
        var log = new RecordingLogger();
        await StartAsync("a..b", TransportProvider.Auto, log);

        Assert.Contains(log.At(LogLevel.Warning), static text => text.StartsWith("The name 'a..b' is not valid in a URI", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SignalR_runs_over_the_mesh()
    {
        var (_, caller) = await StartPairAsync(TransportProvider.Auto);
        using var handler = caller.CreateHandler("api");
        await using var connection = new HubConnectionBuilder()
            .WithUrl("http://node-1/chat", options =>
            {
                options.HttpMessageHandlerFactory = _ => handler;
                options.WebSocketFactory = async (context, stop) =>
                {
                    var socket = new System.Net.WebSockets.ClientWebSocket();
                    await socket.ConnectAsync(context.Uri, new HttpMessageInvoker(handler, disposeHandler: false), stop);
                    return socket;
                };
            })
            .Build();
        var heard = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = connection.On<string>("said", heard.SetResult);

        await connection.StartAsync().WaitAsync(MeshFixture.WaitTimeout);
        await connection.InvokeAsync("Say", "hello");

        Assert.Equal("node-2: hello", await heard.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    public async Task StreamJsonRpc_runs_over_a_stream()
    {
        var (server, caller) = await StartPairAsync(TransportProvider.Auto);
        using var accepting = server.Services.GetRequiredService<IMesh>().AcceptStreams("rpc", static async (stream, _) =>
        {
            using var rpc = JsonRpc.Attach(stream, new Counter());
            await rpc.Completion;
        });

        await using var stream = await caller.OpenStreamAsync(new NodeId("node-1"), "rpc");
        using var client = JsonRpc.Attach(stream);

        Assert.Equal(2, await client.InvokeAsync<int>("Add", 2).WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal(5, await client.InvokeAsync<int>("Add", 3).WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [InlineData("Node-2", "node-2")]
    [InlineData("7", "0.0.0.7")]
    [InlineData("a_b.-c", "a_b.-c")]
    [InlineData("a..b", null)]
    public void A_node_is_found_by_its_name_in_URI_form(string name, string? host)
    {
        MemberInfo[] members = [Member("other"), Member(name)];

        Assert.Equal(host, MeshHttp.HostOf(new NodeId(name)));
        if (host is not null)
        {
            Assert.Equal(new NodeId(name), MeshHttp.FindNode(members, host));
        }
    }

    [Fact]
    public void Two_names_with_the_same_URI_form_are_both_refused()
    {
        var error = Assert.Throws<MeshStreamException>(() => MeshHttp.FindNode([Member("Node-2"), Member("node-2")], "node-2"));

        Assert.Contains("matches both Node-2 and node-2", error.Message, StringComparison.Ordinal);
    }

    private static MemberInfo Member(string name) => new(new NodeId(name), MemberState.Alive, 1, 0, "127.0.0.1:1", default);

    private static HttpClient Client(IMesh mesh, string version) => Client(mesh.CreateHandler("api"), version);

    private static HttpClient Client(HttpMessageHandler handler, string version)
        => new(handler) { DefaultRequestVersion = Version.Parse(version), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact, Timeout = MeshFixture.WaitTimeout };

    /// <summary>A server, node-1, and the mesh of node-2.</summary>
    private async Task<(WebApplication Server, IMesh Caller)> StartPairAsync(TransportProvider provider)
    {
        var server = await StartAsync("node-1", provider);
        return (server, await JoinAsync(server, provider));
    }

    private async Task<IMesh> JoinAsync(WebApplication server, TransportProvider provider)
    {
        var caller = (await StartAsync("node-2", provider)).Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("both know each other", () => caller.Members.Count + server.Services.GetRequiredService<IMesh>().Members.Count == 4);
        return caller;
    }

    private async Task<WebApplication> StartAsync(string name, TransportProvider provider, ILogger? log = null, Action<MeshOptions>? configure = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        _warnings.Watch(builder.Services);
        if (log is not null)
        {
            builder.Logging.AddProvider(new SingleLoggerProvider(log));
        }

        builder.Services.AddGrpc();
        builder.WebHost.UseUrls("http://127.0.0.1:0").ListenOnMesh("api").ConfigureKestrel(static kestrel => kestrel.Limits.MaxRequestBodySize = null);
        var options = new MeshOptions();
        (options.Mesh.NodeId, options.Mesh.ListenAddress, options.Mesh.DataDirectory) = (name, "127.0.0.1:0", _directory);
        options.Backends.Quic.Provider = provider;
        options.Mesh.Seeds.Nodes = [.. _apps.Take(1).Select(static app => app.Services.GetRequiredService<IMesh>().Self.Address)];
        configure?.Invoke(options);
        builder.Services.AddChirps(options);
        StreamExample.AddClient(builder.Services);
        builder.Services.AddAuthentication().AddMesh();
        builder.Services.AddAuthorization();
        builder.Services.AddHttpsRedirection(static redirection => redirection.HttpsPort = 443);
        builder.Services.AddSignalR();
        builder.Services.AddSingleton<Waiting>();
        var app = builder.Build();
        _apps.Add(app);
        app.UseWhen(static context => context.Request.Path == "/moved", static part => part.UseHttpsRedirection());
        app.MapGet("/moved", static () => "here");
        app.MapGet(
            "/caller",
            static (HttpContext context) => $"{context.Features.Get<IMeshCallerFeature>()?.Node.Value ?? "nobody"}, {context.Request.Scheme}, {context.Request.Protocol}").WithName("caller");
        app.MapGet("/version", static () => "1");
        app.MapPost("/orders", static () => Results.CreatedAtRoute("caller"));
        app.MapGet("/login", static (HttpContext context) =>
        {
            context.Response.Cookies.Append("user", "alice", new CookieOptions { Secure = true });
            return Results.RedirectToRoute("user");
        });
        app.MapGet("/user", static (HttpContext context) => context.Request.Cookies["user"]).WithName("user");
        app.MapGet("/gate", static async (Waiting waiting) =>
        {
            waiting.Arrive();
            await waiting.Opened.Task;
            return "passed";
        });
        app.MapGet("/large", static async (HttpContext context, Waiting waiting) =>
        {
            await context.Response.Body.WriteAsync(new byte[LargeBytes]);
            waiting.Begun.SetResult();
        });
        app.MapGet("/secret", static (HttpContext context) => context.User.Identity!.Name).RequireAuthorization(static policy => policy.RequireUserName("node-2"));
        app.MapGet("/others", static () => "").RequireAuthorization(static policy => policy.RequireUserName("node-9"));
        app.MapPost("/echo", static async (HttpContext context) =>
        {
            // HttpClient does not read the response before it has sent the whole request.
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
            await context.Response.Body.WriteAsync(body.GetBuffer().AsMemory(0, (int)body.Length), context.RequestAborted);
        });
        app.MapGet("/wait", static async (HttpContext context, Waiting waiting) =>
        {
            waiting.Begun.SetResult();
            await Task.Delay(MeshFixture.WaitTimeout, context.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            waiting.Aborted.TrySetResult();
        });
        app.MapHub<Chat>("/chat");
        app.MapGrpcService<Greetings>().RequireAuthorization();
        app.MapChirps();
        await app.StartAsync();
        return app;
    }

    private sealed class Waiting
    {
        private int _arrived;

        public int Arrived => Volatile.Read(ref _arrived);

        public TaskCompletionSource Opened { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Aborted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Arrive() => Interlocked.Increment(ref _arrived);
    }

    private sealed class Chat : Hub
    {
        public Task Say(string text) => Clients.All.SendAsync("said", $"{Context.GetHttpContext()!.Features.Get<IMeshCallerFeature>()!.Node}: {text}", Context.ConnectionAborted);
    }

    private sealed class Greetings : Greeter.GreeterBase
    {
        public override Task<Greeting> Greet(Greeting request, ServerCallContext context)
            => Task.FromResult(new Greeting { Text = $"{request.Text}, {context.GetHttpContext().User.Identity!.Name}" });
    }

    private sealed class Calculator
    {
        public static int Add(int a, int b) => a + b;
    }

    private sealed class Counter
    {
        private int _sum;

        public int Add(int value) => _sum += value;
    }
}
