using System.Net.ServerSentEvents;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Released;

/// <summary>Repeats a recorded request for each route. Programs written for that version can still read the response.</summary>
[Trait("Group", "releases")]
public sealed class ReleasedHttpTests : IAsyncLifetime
{
    private static readonly JsonSerializerOptions _readable = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Silos _silos = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, ResponseDrainTimeout = TimeSpan.Zero }) { Timeout = MeshFixture.WaitTimeout };

    public Task InitializeAsync() => RecordedSilos.StartAsync(_silos);

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _silos.DisposeAsync();
    }

    /// <summary>A request that several versions recorded under the same file name is sent once.</summary>
    [Fact]
    [Expects(LogEvent.RevocationApplied, LogEvent.ProgressNotStored, LogEvent.LeaseLost)]
    public async Task Every_route_still_exists_and_its_response_has_every_field()
    {
        var problems = ReleasedVersion.All.ToDictionary(version => version, _ => new List<string>());
        foreach (var name in ReleasedVersion.All.SelectMany(version => Directory.GetFiles(version.PathOf("http"))).Select(Path.GetFileName).Distinct().Order(StringComparer.Ordinal))
        {
            Recording[] recordings = [.. ReleasedVersion.All.Select(version => (Version: version, Path: version.PathOf($"http/{name}")))
                .Where(one => File.Exists(one.Path))
                .Select(one => new Recording(one.Version, JsonNode.Parse(File.ReadAllText(one.Path))!.AsObject()))];
            await CompareAsync(recordings);
            foreach (var recording in recordings)
            {
                problems[recording.Version].AddRange(recording.Problems.Select(problem => $"{name}: {problem}"));
                if (recording.Version.IsRecording)
                {
                    await File.WriteAllTextAsync(recording.Version.PathOf($"http/{name}"), recording.Content.ToJsonString(_readable) + "\n");
                }
            }
        }

        Assert.All(problems, one => one.Key.AssertNone(one.Value));
    }

    private async Task CompareAsync(Recording[] recordings)
    {
        using var request = Request(recordings[0].Content["request"]!);
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        var type = response.Content.Headers.ContentType?.ToString();
        var comparing = new List<Recording>();
        foreach (var recording in recordings)
        {
            if (recording.Version.IsRecording)
            {
                recording.Content["status"] = (int)response.StatusCode;
                recording.Content["type"] = type;
            }

            if (recording.Status != (int)response.StatusCode || recording.Type != type)
            {
                recording.Problems = [$"was {recording.Status} {recording.Type}, and is {(int)response.StatusCode} {type}: {await response.Content.ReadAsStringAsync()}"];
            }
            else if (recording.Content["answer"] is not null)
            {
                comparing.Add(recording);
            }
        }

        if (comparing.Count == 0)
        {
            return;
        }

        if (type == "text/event-stream")
        {
            await FollowAsync(comparing, await response.Content.ReadAsStreamAsync());
            return;
        }

        var lines = (await response.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var answer = $"[{string.Join(',', lines)}]";
        foreach (var recording in comparing)
        {
            if (recording.Version.IsRecording)
            {
                recording.Content["answer"] = JsonNode.Parse(answer);
            }

            recording.Problems = JsonShape.Missing(recording.Answer, JsonElement.Parse(answer));
        }
    }

    /// <summary>Reads a stream until every recorded event has arrived. The requests that cause the later events are sent after the first one.</summary>
    private async Task FollowAsync(List<Recording> recordings, Stream stream)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var isAsked = false;
        try
        {
            await foreach (var one in SseParser.Create(stream).EnumerateAsync(timeout.Token))
            {
                recordings.ForEach(recording => recording.Take(one));
                if (recordings.TrueForAll(static recording => recording.IsComplete))
                {
                    return;
                }

                if (!isAsked && recordings[0].Content["meanwhile"] is { } meanwhile)
                {
                    isAsked = true;
                    using var request = Request(meanwhile);
                    using var response = await _http.SendAsync(request);
                    response.EnsureSuccessStatusCode();
                }
            }
        }
        catch (OperationCanceledException)
        {
        }

        foreach (var recording in recordings.Where(static recording => !recording.IsComplete))
        {
            recording.Problems = [$"no event {recording.Expected.GetProperty("event")} came that is as recorded", .. recording.Problems];
        }
    }

    private HttpRequestMessage Request(JsonNode recorded)
    {
        var node = recorded["node"]?.GetValue<string>() == "b" ? 1 : 0;
        var request = new HttpRequestMessage(new HttpMethod(recorded["method"]!.GetValue<string>()), $"{_silos.Addresses[node]}{recorded["path"]}");
        if (recorded["accept"] is { } accept)
        {
            request.Headers.Accept.ParseAdd(accept.GetValue<string>());
        }

        request.Content = recorded["body"] is { } body ? JsonContent.Create(body) : null;
        return request;
    }

    /// <summary>A request with the response of a version.</summary>
    private sealed class Recording(ReleasedVersion version, JsonObject content)
    {
        private int _taken;

        public ReleasedVersion Version => version;

        public JsonObject Content => content;

        public int Status => content["status"]!.GetValue<int>();

        public string? Type => content["type"]?.GetValue<string>();

        /// <summary>A list: of lines, or of events.</summary>
        public JsonElement Answer => JsonSerializer.SerializeToElement(content["answer"]);

        public IReadOnlyList<string> Problems { get; set; } = [];

        /// <summary>The next event that has not arrived yet.</summary>
        public JsonElement Expected => Answer[_taken];

        public bool IsComplete => _taken == Answer.GetArrayLength();

        public void Take(SseItem<string> one)
        {
            if (IsComplete)
            {
                return;
            }

            Problems = JsonShape.Missing(Expected.GetProperty("data"), JsonElement.Parse(one.Data));
            if (one.EventType != Expected.GetProperty("event").GetString() || Problems.Count > 0)
            {
                return;
            }

            if (version.IsRecording)
            {
                content["answer"]![_taken]!["data"] = JsonNode.Parse(one.Data);
            }

            _taken++;
        }
    }
}
