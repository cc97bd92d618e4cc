using System.Diagnostics;
using System.Text;
using Chirps;
using Chirps.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

// Receives files into the folder "received". With --send=FILE --to=NODE it sends one file and exits.
const int BufferBytes = 1 << 20;
var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddChirps(builder.Configuration);
using var host = builder.Build();
await host.StartAsync();

var mesh = host.Services.GetRequiredService<IMesh>();
var program = host.Services.GetRequiredService<IHostApplicationLifetime>();
var stop = program.ApplicationStopping;
using var accepting = mesh.AcceptStreams("files", ReceiveAsync);
if (builder.Configuration["send"] is { } source)
{
    await mesh.Joined.WaitAsync(stop);
    await SendAsync(source, new NodeId(builder.Configuration["to"]!));
    program.StopApplication();
}

await host.WaitForShutdownAsync();

async Task SendAsync(string path, NodeId node)
{
    var watch = Stopwatch.StartNew();
    await using var file = File.OpenRead(path);
    var name = Encoding.UTF8.GetBytes(Path.GetFileName(path));
    await mesh.UseStreamAsync(node, "files", async stream =>
    {
        await stream.WriteAsync(new[] { (byte)name.Length }, stop);  // a file name has at most 255 bytes
        await stream.WriteAsync(name, stop);
        await file.CopyToAsync(stream, BufferBytes, stop);           // if this throws, the other node gets an error too
        stream.CompleteWrites();
        await stream.ReadExactlyAsync(new byte[1], stop);            // the other node has the whole file
    }, stop);
    Console.WriteLine($"{node} has {path}: {file.Length / 1e6 / watch.Elapsed.TotalSeconds:F0} MB/s");
}

static async Task ReceiveAsync(MeshStream stream, CancellationToken lost)
{
    var length = new byte[1];
    await stream.ReadExactlyAsync(length, lost);
    var name = new byte[length[0]];
    await stream.ReadExactlyAsync(name, lost);
    var path = Path.Combine(Directory.CreateDirectory("received").FullName, Path.GetFileName(Encoding.UTF8.GetString(name)));
    await using (var file = File.Create($"{path}.part"))
    {
        await stream.CopyToAsync(file, BufferBytes, lost);           // fails if the stream is lost, so the file keeps its name .part
    }

    File.Move($"{path}.part", path, overwrite: true);
    await stream.WriteAsync(new byte[] { 1 }, lost);
    Console.WriteLine($"{stream.Peer} has sent {path}");
}
