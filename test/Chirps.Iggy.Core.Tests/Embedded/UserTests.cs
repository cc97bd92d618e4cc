using System.IO.Compression;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Users of the embedded server and their permissions.</summary>
public sealed class UserTests : IAsyncLifetime
{
    private const byte Active = 1;

    private ServerKit _kit = null!;
    private IggyClient _root = null!;
    private RawPeer _peer = null!;

    public async Task InitializeAsync()
    {
        _kit = await ServerKit.StartAsync();
        _root = await _kit.ConnectWithTopicAsync();
        await _root.CreateTopicAsync("s", "other", 1);
        _peer = new RawPeer(_kit.Server.LocalEndPoint);
        _peer.Send(RawPeer.Login);
        await _peer.ReceiveAsync();
    }

    public async Task DisposeAsync()
    {
        _peer.Dispose();
        await _kit.DisposeAsync();
    }

    [Fact]
    public async Task A_user_may_do_what_its_permissions_say_and_nothing_else()
    {
        await CreateAsync("reader", Encode(Rights.None, 0, Rights.None, 0, Rights.Poll));
        var reader = Connect("reader");

        await _root.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        Assert.Equal([1], await ServerKit.PollAsync(reader, PollingStrategy.Next, autoCommit: true));
        await Refused(reader.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2)));
        await Refused(reader.PollAsync(IggyConsumer.Of(1), "s", "other", 0, PollingStrategy.First, 1));
        await Refused(reader.GetStreamsAsync());
        await Refused(reader.GetTopicAsync("s", "t"));
        await Refused(reader.DeleteTopicAsync("s", "t"));
        await Refused(reader.CreateStreamAsync("new"));
        await Refused(reader.GetStatsAsync());
    }

    [Fact]
    public async Task Permissions_change_at_once_and_a_deleted_user_can_do_nothing()
    {
        await CreateAsync("writer", Encode(Rights.Send));
        var writer = Connect("writer");
        await writer.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));

        Assert.Equal(IggyStatus.Ok, await AskAsync(IggyCommand.UpdatePermissions, new UpdatePermissionsRequest("writer", Encode(Rights.Poll))));
        await Refused(writer.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2)));
        Assert.Equal([1], await ServerKit.PollAsync(writer, PollingStrategy.First));

        Assert.Equal(IggyStatus.Ok, await AskAsync(IggyCommand.DeleteUser, new UserTarget("writer")));
        Assert.Equal(IggyStatus.Unauthenticated, (await Assert.ThrowsAsync<IggyException>(() => ServerKit.PollAsync(writer, PollingStrategy.First))).Status);
    }

    [Fact]
    public async Task Users_their_passwords_and_their_tokens_survive_a_restart()
    {
        await CreateAsync("someone", Encode(Rights.ReadStreams));
        Assert.Equal(IggyStatus.InvalidCredentials, await AskAsync(IggyCommand.ChangePassword, new ChangePasswordRequest("someone", "wrong", "changed")));
        Assert.Equal(IggyStatus.Ok, await AskAsync(IggyCommand.ChangePassword, new ChangePasswordRequest("someone", "password", "changed")));
        var token = await Connect("someone", "changed").CreateTokenAsync("ci");
        Assert.Empty(await _root.GetTokensAsync());

        await _kit.RestartAsync();

        await Assert.ThrowsAsync<IggyException>(() => Connect("someone").WithTimeout(TimeSpan.FromSeconds(5)).ConnectAsync().AsTask());
        Assert.Single(await Connect("someone", "changed").GetStreamsAsync());
        Assert.Single(await _kit.Connect(change: options => options with { Password = null, Token = token }).GetStreamsAsync());
    }

    [Fact]
    public async Task The_root_user_stays_and_names_are_taken_once()
    {
        await CreateAsync("someone", default);

        Assert.Equal(IggyStatus.CannotDeleteUser, await AskAsync(IggyCommand.DeleteUser, new UserTarget("iggy")));
        Assert.Equal(IggyStatus.CannotChangePermissions, await AskAsync(IggyCommand.UpdatePermissions, new UpdatePermissionsRequest(0, default)));
        Assert.Equal(IggyStatus.UserExists, await AskAsync(IggyCommand.CreateUser, new CreateUserRequest("iggy", "password", Active, default)));
        Assert.Equal(IggyStatus.UserExists, await AskAsync(IggyCommand.CreateUser, new CreateUserRequest("someone", "password", Active, default)));
        Assert.Equal(IggyStatus.InvalidUsername, await AskAsync(IggyCommand.CreateUser, new CreateUserRequest("ab", "password", Active, default)));
        Assert.Equal(IggyStatus.InvalidCommand, await AskAsync(IggyCommand.CreateUser, new CreateUserRequest("another", "password", Active, new byte[] { 1, 2 })));
        Assert.Equal(IggyStatus.ResourceNotFound, await AskAsync(IggyCommand.DeleteUser, new UserTarget("nobody")));
    }

    [Fact]
    public async Task A_snapshot_is_an_archive_without_the_password()
    {
        _peer.Send(RawPeer.Request((uint)IggyCommand.GetSnapshot, [2, 1, 100]));
        var (status, bytes) = await _peer.ReceiveAsync();

        Assert.Equal(0u, status);
        using var archive = new ZipArchive(new MemoryStream(bytes));
        using var reader = new StreamReader(archive.GetEntry("server_config.txt")!.Open());
        var settings = await reader.ReadToEndAsync();
        Assert.Contains(_kit.Options.DataDirectory, settings, StringComparison.Ordinal);
        Assert.DoesNotContain(ServerKit.Password, settings, StringComparison.Ordinal);
    }

    /// <summary>Encodes global permissions, and those for one stream and one topic in it.</summary>
    private static byte[] Encode(Rights everywhere, uint? stream = null, Rights inStream = Rights.None, uint topic = 0, Rights inTopic = Rights.None)
    {
        byte[] global = [.. Enumerable.Range(0, 10).Select(bit => Flag(everywhere, (Rights)(1 << bit)))];
        return stream is null ? [.. global, 0] :
        [
            .. global, 1, .. BitConverter.GetBytes(stream.Value), .. Enumerable.Range(4, 6).Select(bit => Flag(inStream, (Rights)(1 << bit))),
            1, .. BitConverter.GetBytes(topic), .. Enumerable.Range(6, 4).Select(bit => Flag(inTopic, (Rights)(1 << bit))), 0, 0,
        ];
    }

    private static byte Flag(Rights all, Rights one) => all.HasFlag(one) ? (byte)1 : (byte)0;

    private static async Task Refused<T>(ValueTask<T> call) => Assert.Equal(IggyStatus.Unauthorized, (await Assert.ThrowsAsync<IggyException>(() => call.AsTask())).Status);

    private static async Task Refused(ValueTask call) => Assert.Equal(IggyStatus.Unauthorized, (await Assert.ThrowsAsync<IggyException>(() => call.AsTask())).Status);

    private IggyClient Connect(string user, string password = "password") => _kit.Connect(change: options => options with { User = user, Password = password });

    /// <summary>Otherwise the duration of a failed login would tell whether the name exists.</summary>
    [Fact]
    public async Task A_failed_login_costs_the_same_for_every_name()
    {
        await CreateAsync("active", default);
        await CreateAsync("idle", default);
        var accounts = new Accounts(_kit.Options, _kit.Server.Storage);
        Assert.Equal(IggyStatus.Ok, (await accounts.CheckAsync(new LoginRequest { User = "active", Password = "password" })).Status);

        foreach (var name in new[] { "iggy", "active", "idle", "unknown", "" })
        {
            var before = accounts.SlowHashes;
            Assert.Equal(IggyStatus.InvalidCredentials, (await accounts.CheckAsync(new LoginRequest { User = name, Password = "wrong" })).Status);
            Assert.Equal(1, accounts.SlowHashes - before);
        }
    }

    private async Task CreateAsync(string name, ReadOnlyMemory<byte> permissions)
        => Assert.Equal(IggyStatus.Ok, await AskAsync(IggyCommand.CreateUser, new CreateUserRequest(name, "password", Active, permissions)));

    /// <summary>Sends a command for which the client has no method, as the root user.</summary>
    private async Task<IggyStatus> AskAsync<T>(IggyCommand command, T request)
        where T : IRequest<T>
    {
        using var buffer = new WireBuffer();
        request.Write(buffer, ClassicDialect.Instance.Bodies);
        _peer.Send(RawPeer.Request((uint)command, buffer.Span.ToArray()));
        return (IggyStatus)(await _peer.ReceiveAsync()).Status;
    }
}
