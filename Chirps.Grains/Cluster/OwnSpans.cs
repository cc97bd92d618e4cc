using System.Collections.Frozen;
using System.Diagnostics;

namespace Chirps.Grains.Cluster;

/// <summary>Keeps the calls of <see cref="IClusterService"/> out of the application's traces.</summary>
/// <remarks>
/// Orleans traces every non-Orleans interface as application code, and has no setting to exclude one. An unsampled parent does not help with a sampler that takes
/// everything, as Aspire's does. So the spans are marked as not recorded when they start, and exporters skip them.
/// </remarks>
internal static class OwnSpans
{
    private static readonly FrozenSet<string> _names = typeof(IClusterService).GetMethods().Select(static method => $"{nameof(IClusterService)}/{method.Name}").ToFrozenSet();

    /// <summary>Hides the spans until the result is disposed. The listener samples nothing, so it causes no spans.</summary>
    public static IDisposable Hide()
    {
        var listener = new ActivityListener { ShouldListenTo = static source => source.Name == "Microsoft.Orleans.Application", ActivityStarted = OnStarted };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    private static void OnStarted(Activity activity)
    {
        if (_names.Contains(activity.OperationName))
        {
            activity.IsAllDataRequested = false;
            activity.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
        }
    }
}
