using System.Security.Authentication;
using System.Security.Cryptography;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Adapter.Checking;

/// <summary>Connects and logs in to exactly one server. A client would use another server of the cluster instead of one that fails.</summary>
internal static class ServerProbe
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(8);

    public static string AddressOf(IggyClientOptions server) => IggyUrl.FormatServer(server.Host, server.Port);

    /// <param name="server">The server.</param>
    /// <param name="isAdvertised">Whether the cluster has named the address, rather than the URL.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<CheckResult> RunAsync(IggyClientOptions server, bool isAdvertised, CancellationToken cancellationToken)
    {
        var name = $"server {AddressOf(server)}";
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_timeout);
        var isReached = false;
        try
        {
            var socket = await ConnectionOpener.OpenAsync(server with { UseTls = false }, timeout.Token).ConfigureAwait(false);
            await socket.DisposeAsync().ConfigureAwait(false);
            isReached = true;
            var version = await LogInAsync(server, timeout.Token).ConfigureAwait(false);
            return new CheckResult(name, CheckOutcome.Ok, $"logged in {(server.UseTls ? "with" : "without")} TLS; {version}");
        }
        catch (Exception failure) when (failure is IOException or IggyException or AuthenticationException or CryptographicException or UnauthorizedAccessException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var detail = failure is OperationCanceledException ? $"no answer within {_timeout.TotalSeconds} s" : failure.Message;
            var remedy = isReached ? await RemedyAsync(server, failure, cancellationToken).ConfigureAwait(false) : UnreachableRemedy(isAdvertised);
            return new CheckResult(name, CheckOutcome.Failed, detail, remedy);
        }
    }

    private static string UnreachableRemedy(bool isAdvertised) => isAdvertised
        ? "The cluster advertises this address, and every node must reach it. Start the server, open the firewall, or correct its advertised_address."
        : "Start the server, open the firewall, or correct host and port in the URL.";

    /// <returns>The protocol of the server.</returns>
    private static async Task<string> LogInAsync(IggyClientOptions server, CancellationToken cancellationToken)
    {
        var isVsr = server.Dialect == IggyDialect.Vsr || (server.Dialect == IggyDialect.Auto && await ConnectionOpener.DetectAsync(server, cancellationToken).ConfigureAwait(false));
        var authenticator = new Authenticator(server, static _ => { });
        var connection = await authenticator.OpenAsync(server, isVsr ? VsrDialect.Latest : ClassicDialect.Instance, cancellationToken).ConfigureAwait(false);
        await using var closed = connection.ConfigureAwait(false);
        await authenticator.LogOutAsync(connection).ConfigureAwait(false);
        return isVsr ? $"protocol {VsrDialect.Text(connection.Dialect.Version)}, as of Iggy {connection.Dialect.ServerVersion}" : "the protocol of Iggy 0.7 and 0.8";
    }

    private static async Task<string> RemedyAsync(IggyClientOptions server, Exception failure, CancellationToken cancellationToken) => failure switch
    {
        IggyException { Status: IggyStatus.IncompatibleProtocol } => "Use versions of Iggy and Chirps that support each other.",
        IggyException { Failure: IggyFailure.Refused } refusal when RetryPolicy.IsTransient(refusal.Status)
            => "The server is not ready. In a cluster, a majority of the servers must run and reach each other.",
        IggyException { Failure: IggyFailure.Refused } when server.Password is not null => $"Correct the user name or the password, and make sure that the user is active. {IggyUrl.EncodingAdvice}",
        IggyException { Failure: IggyFailure.Refused } => "Correct the user name, the password or the token, and make sure that the user is active.",
        IggyException { Failure: IggyFailure.NotConnected } => "Give the secret with password-file, password-env, token-file or token-env in the URL.",
        FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException or CryptographicException => "Set ca-file in the URL to a readable PEM file.",
        AuthenticationException when failure.Message.Contains("certificate", StringComparison.OrdinalIgnoreCase)
            => $"Name the authority with ca-file in the URL. The certificate of the server must be valid for {server.Host}.",
        _ => await FindWrongSettingAsync(server, cancellationToken).ConfigureAwait(false) ?? "Use the TCP port of the server, 8090 by default, and read the log of the server.",
    };

    private static async Task<string?> FindWrongSettingAsync(IggyClientOptions server, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_timeout);
        try
        {
            return await ConnectionOpener.ExplainAsync(server, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
