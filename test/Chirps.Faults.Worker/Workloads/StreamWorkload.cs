using System.Globalization;
using System.Text;

namespace Chirps.Faults.Workloads;

/// <summary>Fetches bytes from every other member, over a byte stream and over HTTP, and compares them with what that member must have sent.</summary>
public sealed class StreamWorkload(Worker worker, IMesh mesh) : Workload(worker, mesh)
{
    public const string HttpService = "api";

    private const int Size = 20_000;

    /// <summary>Only ends a transfer that hangs: Chirps ends the others sooner.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    public static async Task AnswerHttpAsync(HttpContext context)
    {
        var seed = int.Parse(context.Request.Path.Value.AsSpan(1), CultureInfo.InvariantCulture);
        await context.Response.Body.WriteAsync(BytesOf(context.RequestServices.GetRequiredService<Worker>().Node, seed));
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _ = Mesh.AcceptStreams("bytes", AnswerAsync);
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var http = new HttpClient(Mesh.CreateHandler(HttpService)) { Timeout = _timeout };
        await Task.WhenAll(
            SendAsync(Flow.ByteStream, Others, async note => Compare(note, await FetchAsync(note))),
            SendAsync(Flow.Http, Others, async note => Compare(note, await http.GetByteArrayAsync(new Uri($"http://{note.Key}/bytes/{note.Number}")))));
        await Task.Delay(Timeout.Infinite, stoppingToken); // the last requests still need the client
    }

    private static byte[] BytesOf(string node, int seed)
    {
        var bytes = new byte[Size];
        new Random(seed).NextBytes(bytes);
        Encoding.UTF8.GetBytes(node, bytes);
        return bytes;
    }

    private static (Outcome, string) Compare(Note note, byte[] received)
        => received.AsSpan().SequenceEqual(BytesOf(note.Key, (int)note.Number)) ? (Outcome.Confirmed, "") : (Outcome.Wrong, $"{received.Length} bytes of {Size}");

    private IEnumerable<string> Others() => Peers().Where(peer => peer != Worker.Node);

    private async Task AnswerAsync(MeshStream stream, CancellationToken lost)
    {
        var seed = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(seed, lost);
        await stream.WriteAsync(BytesOf(Worker.Node, BitConverter.ToInt32(seed)), lost);
    }

    private async Task<byte[]> FetchAsync(Note note)
    {
        using var timeout = new CancellationTokenSource(_timeout);
        await using var stream = await Mesh.OpenStreamAsync(new NodeId(note.Key), "bytes", timeout.Token);
        await stream.WriteAsync(BitConverter.GetBytes((int)note.Number), timeout.Token);
        using var received = new MemoryStream(Size);
        await stream.CopyToAsync(received, timeout.Token);
        return received.ToArray();
    }
}
