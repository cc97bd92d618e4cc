using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Base;
using Chirps.Hosting.Http;

namespace Chirps.Silo.Commands.Client;

/// <summary>HTTP client for one node. Failures become a <see cref="CommandException"/> whose message says what to do.</summary>
internal sealed class NodeClient : IDisposable
{
    private const int UnannouncedBytesMax = 1024 * 1024;

    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(5);
    private readonly HttpClient _http;

    /// <param name="address">The node's HTTP address.</param>
    /// <param name="token">Sent with each request; <see langword="null"/>: none.</param>
    /// <param name="authorities">PEM file of the authorities to trust; <see langword="null"/>: those of the system.</param>
    /// <exception cref="CommandException">The file cannot be read.</exception>
    public NodeClient(Uri address, string? token, string? authorities)
    {
        // Only the node may receive the token: no proxy, and no server that it redirects to.
        var handler = new SocketsHttpHandler { ConnectTimeout = _connectTimeout, Expect100ContinueTimeout = _connectTimeout, UseProxy = false, AllowAutoRedirect = false };
        if (authorities is not null)
        {
            handler.SslOptions.CertificateChainPolicy = Trust(authorities);
        }

        _http = new HttpClient(handler) { BaseAddress = new Uri($"{address.AbsoluteUri.TrimEnd('/')}/"), Timeout = Timeout.InfiniteTimeSpan };
        if (token is not null)
        {
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }
    }

    /// <summary>The JSON format between commands and nodes. Non-ASCII characters are not escaped.</summary>
    public static JsonSerializerOptions Json => field ??= CreateJson();

    /// <summary>The default of <see cref="CheckTimeout"/>.</summary>
    public static TimeSpan DefaultCheckTimeout { get; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a request may take before a health check of the node.</summary>
    public TimeSpan CheckAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a health check may take.</summary>
    public TimeSpan CheckTimeout { get; init; } = DefaultCheckTimeout;

    /// <summary>The duration of the last request, as measured by the node if it reports that, else by this client.</summary>
    public TimeSpan LastDuration { get; private set; }

    /// <summary>Whether requests have a token.</summary>
    public bool HasToken => _http.DefaultRequestHeaders.Authorization is not null;

    public void Dispose() => _http.Dispose();

    /// <summary>Converts a response. A node of another version may omit some fields of a record, but not all of them.</summary>
    /// <exception cref="CommandException">It is not the response of a node.</exception>
    public T Read<T>(JsonElement reply)
    {
        var fields = Json.GetTypeInfo<T>().Properties;
        var isExpected = fields.Count == 0 || (reply.ValueKind == JsonValueKind.Object && fields.Any(one => reply.TryGetProperty(one.Name, out _)));
        try
        {
            return isExpected && reply.Deserialize<T>(Json) is { } value ? value : throw Unreadable();
        }
        catch (JsonException)
        {
            throw Unreadable();
        }
    }

    /// <summary>Sends a GET request.</summary>
    public Task<T> GetAsync<T>(string path, CancellationToken cancellationToken) => AskAsync<T>(new HttpRequestMessage(HttpMethod.Get, Below(path)), cancellationToken);

    /// <summary>Returns the members as the node sees them.</summary>
    public Task<MembersReply> MembersAsync(CancellationToken cancellationToken)
        => AskAsync(new HttpRequestMessage(HttpMethod.Get, Below("/api/members")), reply => MembersJson.Read(reply) ?? throw Unreadable(), cancellationToken);

    /// <summary>Sends a POST request.</summary>
    public Task<T> PostAsync<T>(string path, object? body, CancellationToken cancellationToken)
        => AskAsync<T>(new HttpRequestMessage(HttpMethod.Post, Below(path)) { Content = ContentOf(body) }, cancellationToken);

    /// <summary>Sends a POST request with a payload in the field <c>base64</c> of its body.</summary>
    public Task<T> PostAsync<T>(string path, object body, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        // A node closes the connection when a body exceeds its limit. Its reason arrives only if it can refuse before the body is sent.
        var request = new HttpRequestMessage(HttpMethod.Post, Below(path)) { Content = new PayloadContent(body, payload) };
        request.Headers.ExpectContinue = payload.Length > UnannouncedBytesMax;
        return AskAsync<T>(request, cancellationToken);
    }

    /// <summary>Sends a DELETE request.</summary>
    public Task<T> DeleteAsync<T>(string path, CancellationToken cancellationToken) => AskAsync<T>(new HttpRequestMessage(HttpMethod.Delete, Below(path)), cancellationToken);

    /// <summary>Sends a GET request, and writes the response to a stream. Errors of that stream are passed on.</summary>
    public async Task DownloadAsync(string path, Stream output, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Below(path));
        using var response = await Guard(() => SendAsync(request, cancellationToken));
        await using var body = await Guard(() => response.Content.ReadAsStreamAsync(cancellationToken));
        var buffer = new byte[256 * 1024];
        while (await Guard(() => body.ReadAsync(buffer, cancellationToken).AsTask()) is > 0 and var read)
        {
            await output.WriteAsync(buffer.AsMemory(0, read), cancellationToken);
        }
    }

    /// <summary>Returns whether the node is ready, and the result of each check. Needs no token.</summary>
    public async Task<(bool IsReady, IReadOnlyList<ReadyCheck> Checks)> ReadinessAsync(CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Below("/readyz"));
        using var response = await Guard(() => AwaitAnswerAsync(request, HttpCompletionOption.ResponseContentRead, cancellationToken));
        if (response.StatusCode is not (HttpStatusCode.OK or HttpStatusCode.ServiceUnavailable))
        {
            throw await RefusedAsync(response, cancellationToken);
        }

        // The first line is "ready" or "not ready"; then "+ joined: ok", "- iggy: cannot be reached".
        var lines = (await Guard(() => response.Content.ReadAsStringAsync(cancellationToken))).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var checks = lines.Skip(1)
            .Where(line => line.Length > 2)
            .Select(line => line[2..].Split(": ", 2) is [var name, var text] ? new ReadyCheck(name, line[0] == '+', text) : new ReadyCheck(line[2..], line[0] == '+', ""));
        return (response.IsSuccessStatusCode, [.. checks]);
    }

    /// <summary>Reads server-sent events until the node closes the stream.</summary>
    /// <exception cref="CommandException">The node cannot be reached, refuses, or the connection breaks.</exception>
    public IAsyncEnumerable<(string Type, JsonElement Data)> EventsAsync(string path, CancellationToken cancellationToken) => EventsAsync(path, null, cancellationToken);

    /// <summary>Reads server-sent events until the node closes the stream. With a body, the request is a POST.</summary>
    /// <exception cref="CommandException">The node cannot be reached, refuses, or the connection breaks.</exception>
    public IAsyncEnumerable<(string Type, JsonElement Data)> EventsAsync(string path, object? body, CancellationToken cancellationToken)
        => EventsAsync(path, body, static (_, data) => JsonSerializer.Deserialize<JsonElement>(data, Json), cancellationToken);

    /// <summary>Reads server-sent events that may have large payloads, until the node closes the stream.</summary>
    /// <exception cref="CommandException">The node cannot be reached, refuses, or the connection breaks.</exception>
    public IAsyncEnumerable<(string Type, MessageEvent Data)> MessagesAsync(string path, CancellationToken cancellationToken)
        => EventsAsync(path, null, static (_, data) => MessageEvent.Parse(data), cancellationToken);

    private async IAsyncEnumerable<(string Type, T Data)> EventsAsync<T>(string path, object? body, SseItemParser<T> parse, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, Below(path)) { Content = ContentOf(body) };
        request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("text/event-stream"));
        using var response = await Guard(() => SendAsync(request, cancellationToken));
        await using var stream = await Guard(() => response.Content.ReadAsStreamAsync(cancellationToken));
        await using var events = SseParser.Create(stream, parse).EnumerateAsync(cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (await Guard(() => events.MoveNextAsync().AsTask()))
        {
            yield return (events.Current.EventType, events.Current.Data);
        }
    }

    private static JsonSerializerOptions CreateJson()
    {
        var json = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            Converters = { new NodeIdJsonConverter(), new SendFailureJsonConverter(), new JsonStringEnumConverter() },
        };
        json.MakeReadOnly(populateMissingResolver: true); // only then does GetTypeInfo cache its results
        return json;
    }

    /// <summary>Makes a path relative to the node's address: an ASP.NET Core application serves the mesh below a prefix.</summary>
    private static string Below(string path) => path.TrimStart('/');

    private static JsonContent? ContentOf(object? body) => body is null ? null : JsonContent.Create(body, body.GetType(), options: Json);

    private Task<T> AskAsync<T>(HttpRequestMessage message, CancellationToken cancellationToken) => AskAsync(message, Read<T>, cancellationToken);

    private async Task<T> AskAsync<T>(HttpRequestMessage message, Func<JsonElement, T> read, CancellationToken cancellationToken)
    {
        using var request = message;
        using var response = await Guard(() => SendAsync(request, cancellationToken));
        if (response.Content.Headers.ContentLength is 0 || response.StatusCode == HttpStatusCode.NoContent)
        {
            return typeof(T) == typeof(object) || typeof(T) == typeof(JsonElement) ? default! : throw Unreadable();
        }

        await using var body = await Guard(() => response.Content.ReadAsStreamAsync(cancellationToken));
        using var reply = await Guard(() => JsonDocument.ParseAsync(body, cancellationToken: cancellationToken));
        return read(reply.RootElement);
    }

    private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var start = Stopwatch.GetTimestamp();
        var response = await AwaitAnswerAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        LastDuration = NodeTime(response) ?? Stopwatch.GetElapsedTime(start);
        if (response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.InsufficientStorage)
        {
            return response; // 507: a key-value beyond the quota is a result, and the body has its outcome
        }

        using (response)
        {
            var refusal = await RefusedAsync(response, cancellationToken);
            refusal.Status = response.StatusCode;
            throw refusal;
        }
    }

    /// <summary>
    /// Waits for a response as long as the node is alive: a send may take until its deadline. The kernel accepts connections for a frozen process too, so only a response proves that it runs.
    /// </summary>
    /// <exception cref="CommandException">The node does not answer.</exception>
    private async Task<HttpResponseMessage> AwaitAnswerAsync(HttpRequestMessage request, HttpCompletionOption completion, CancellationToken cancellationToken)
    {
        using var givingUp = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var answer = _http.SendAsync(request, completion, givingUp.Token);
        while (await Task.WhenAny(answer, Task.Delay(CheckAfter, cancellationToken)) != answer && !cancellationToken.IsCancellationRequested)
        {
            if (!await IsAnsweringAsync(cancellationToken) && !answer.IsCompleted)
            {
                await givingUp.CancelAsync();
                throw new CommandException(ExitCode.Unreachable, $"{_http.BaseAddress} accepts connections but does not answer: its process is suspended or gets no CPU time");
            }
        }

        return await answer;
    }

    private async Task<bool> IsAnsweringAsync(CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(CheckTimeout);
        try
        {
            using var response = await _http.GetAsync(new Uri(Below("/healthz"), UriKind.Relative), timeout.Token);
            return true;
        }
        catch (Exception exception) when (exception is HttpRequestException || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return false;
        }
    }

    /// <returns><see langword="null"/> from nodes of version 0.1.0, which do not report it.</returns>
    private static TimeSpan? NodeTime(HttpResponseMessage response)
    {
        const string Start = $"{ApiEndpoints.NodeTiming};dur=";
        return response.Headers.TryGetValues("Server-Timing", out var values)
            && values.FirstOrDefault(value => value.StartsWith(Start, StringComparison.Ordinal)) is { } own
            && double.TryParse(own.AsSpan(Start.Length), NumberStyles.Float, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : null;
    }

    private async Task<CommandException> RefusedAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var reply = await ReplyAsync(response, cancellationToken);
        var why = reply.ValueKind == JsonValueKind.Object && reply.TryGetProperty("error", out var error) ? error.ToString() : "";
        var detail = why.Length > 0 ? $": {why}" : "";
        var refusal = response.StatusCode switch
        {
            HttpStatusCode.Forbidden => new CommandException(
                ExitCode.Refused,
                $"{_http.BaseAddress} refuses the request, not the token{(why.Length > 0 ? $": {why}" : "; a proxy or firewall in front of the node may do so")}"),
            HttpStatusCode.Unauthorized => new CommandException(
                ExitCode.Refused,
                _http.DefaultRequestHeaders.Authorization is null
                    ? $"{_http.BaseAddress} requires a token: use --token-file or {NodeAccess.TokenVariable}"
                    : $"{_http.BaseAddress} refuses the token{detail}"),
            HttpStatusCode.RequestEntityTooLarge when why.Length == 0
                => new CommandException(ExitCode.Usage, "the request is too large for the node (413): see Chirps:Http:RequestBytesMax, and the limit of a proxy in front of it"),
            HttpStatusCode.BadRequest or HttpStatusCode.RequestEntityTooLarge
                => new CommandException(ExitCode.Usage, why.Length > 0 ? why : $"the node rejects the request as invalid ({(int)response.StatusCode})"),
            HttpStatusCode.RequestUriTooLong => new CommandException(ExitCode.Usage, "a name is too long for the node"),
            HttpStatusCode.Conflict when why.Length > 0 => new CommandException(ExitCode.Failed, why),
            HttpStatusCode.NotFound when why.Length > 0 => new CommandException(ExitCode.Negative, why),
            HttpStatusCode.NotFound => new CommandException(
                ExitCode.Failed,
                $"{_http.BaseAddress} has no {response.RequestMessage?.RequestUri?.AbsolutePath}: it is another program or another version. "
                    + $"Your own ASP.NET Core application may serve the mesh below a path: {_http.BaseAddress}chirps"),
            _ => new CommandException(ExitCode.Failed, $"the node returned {(int)response.StatusCode}{(why.Length > 0 ? $": {why}" : "; its log says why")}"),
        };
        refusal.Reply = reply;
        return refusal;
    }

    private static async Task<JsonElement> ReplyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        try
        {
            return await response.Content.ReadFromJsonAsync<JsonElement>(Json, cancellationToken);
        }
        catch (Exception exception) when (exception is JsonException or HttpRequestException or IOException or InvalidOperationException)
        {
            return default;
        }
    }

    private async Task<T> Guard<T>(Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (HttpRequestException exception)
        {
            throw new CommandException(ExitCode.Unreachable, Unreachable(exception));
        }
        catch (IOException exception)
        {
            throw new CommandException(ExitCode.Unreachable, $"the connection to {_http.BaseAddress} was lost: {exception.Message}");
        }
        catch (OperationCanceledException exception) when (exception.InnerException is TimeoutException)
        {
            throw new CommandException(ExitCode.Unreachable, $"{_http.BaseAddress} cannot be reached within {_connectTimeout.TotalSeconds} s; check the address and the firewall");
        }
        catch (JsonException)
        {
            throw Unreadable();
        }
    }

    private CommandException Unreadable() => new(ExitCode.Failed, $"the response of {_http.BaseAddress} cannot be read; it is another program or another version");

    private string Unreachable(HttpRequestException exception)
    {
        var address = _http.BaseAddress;
        return exception switch
        {
            { InnerException: AuthenticationException tls } when !TlsFailure.ReasonOf(tls).Message.Contains("certificate", StringComparison.OrdinalIgnoreCase)
                => $"{address} does not answer with TLS; if it serves plain HTTP, use http:// ({tls.Message})",
            { InnerException: AuthenticationException tls } => $"{address}: its certificate is not trusted; specify the authority with --ca ({TlsFailure.ReasonOf(tls).Message})",
            { InnerException: SocketException { SocketErrorCode: SocketError.ConnectionRefused } }
                => $"no node answers at {address}; start it with 'chirps run', or select another one with --node or {NodeAccess.AddressVariable}",
            { InnerException: SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData } }
                => $"unknown host '{address!.Host}'; use --node or {NodeAccess.AddressVariable}",
            { HttpRequestError: HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse } => $"{address} closes the connection; it requires https, or is another program",
            _ => $"{address} cannot be reached: {exception.Message}",
        };
    }

    private static X509ChainPolicy Trust(string authorities)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        try
        {
            policy.CustomTrustStore.ImportFromPemFile(authorities);
        }
        catch (Exception exception) when (FileErrors.Is(exception) || exception is CryptographicException)
        {
            throw new CommandException(ExitCode.Usage, $"--ca: {FileErrors.Explain(authorities, exception)}");
        }

        return policy.CustomTrustStore.Count > 0 ? policy : throw new CommandException(ExitCode.Usage, $"--ca: {authorities} has no PEM certificate");
    }
}
