using Chirps;
using Chirps.Consensus;
using Chirps.Hosting;
using Microsoft.Extensions.Hosting;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddChirps(builder.Configuration).AddChirpsConsensus();
builder.Services.AddLeader<Counter>("counter");
builder.Build().Run();

/// <summary>Increments a counter in a file. Every process adds this class, but only the one that holds the lease counts.</summary>
sealed class Counter(IMesh mesh) : IMeshLeader
{
    public async Task RunAsync(Lease lease, CancellationToken cancellationToken)
    {
        Console.WriteLine($"{mesh.Self.Id} counts, with fence {lease.Fence}");
        while (true)
        {
            await Task.Delay(1000, cancellationToken);
            Store.Write(lease.Fence, Store.Read().Value + 1);
            Console.WriteLine($"{mesh.Self.Id}: {Store.Read().Value}");
        }
    }
}

/// <summary>Simulates a database. Rejects writes of a former lease holder that was paused while another process took over.</summary>
static class Store
{
    private static readonly string _path = Path.Combine(Path.GetTempPath(), "chirps-counter.txt");

    public static (long Fence, long Value) Read()
        => File.Exists(_path) && File.ReadAllText(_path).Split(' ') is [var fence, var value] ? (long.Parse(fence), long.Parse(value)) : (0, 0);

    public static void Write(long fence, long value)
    {
        if (fence < Read().Fence)
        {
            throw new InvalidOperationException("a newer holder has written");
        }

        File.WriteAllText(_path, $"{fence} {value}");
    }
}
