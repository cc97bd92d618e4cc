using System.Diagnostics;

namespace Chirps.Node.Tracing;

/// <summary>An activity whose listeners cannot throw into the node. They are the user's code, and run where the activity starts and stops, such as on the membership loop.</summary>
/// <param name="Activity">The activity; <see langword="null"/> if nothing is recorded.</param>
internal readonly record struct TraceSpan(Activity? Activity) : IDisposable
{
    /// <summary>Starts an activity of <see cref="MeshTracing.Source"/>. If a listener throws, there is none.</summary>
    public static TraceSpan Start(string name, ActivityKind kind, in ActivityContext parent = default, DateTimeOffset startTime = default)
    {
        var current = Activity.Current;
        try
        {
            return new TraceSpan(MeshTracing.Source.StartActivity(name, kind, parent, startTime: startTime));
        }
        catch (Exception)
        {
            Activity.Current = current;
            return default;
        }
    }

    /// <summary>Stops the activity.</summary>
    public void Dispose()
    {
        try
        {
            Activity?.Stop();
        }
        catch (Exception)
        {
            // Only the trace is lost.
            Activity.Current = Activity!.Parent is { IsStopped: false } parent ? parent : null;
        }
    }
}
