using Chirps.Tests.Architecture;

namespace Chirps.Tests.Iggy.Client;

/// <summary>A test against the imitation of an Iggy server of protocol 0.12, which shares no code with Chirps and works with an official client.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IndependentServerFactAttribute : FactAttribute
{
    public const string Python = "/usr/bin/python3";

    public IndependentServerFactAttribute()
    {
        if (!File.Exists(Python) || !Directory.Exists("/usr/lib/python3/dist-packages/xxhash"))
        {
            Skip = "The server needs Python with xxhash: apt install python3-xxhash";
        }
    }

    public static string Script { get; } = Path.Combine(Repository.Root, "test", "peers", "iggy", "server.py");
}
