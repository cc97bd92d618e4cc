using System.ComponentModel;

namespace Chirps.Engine.Membership;

/// <summary>The delays measured in this process since the last report. Any of them can make other members look dead.</summary>
/// <param name="TimerDelay">How late the protocol timer fired.</param>
/// <param name="GcPause">The longest garbage collection pause.</param>
/// <param name="PoolDelay">How long work items waited in the thread pool.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RuntimePressure(TimeSpan TimerDelay, TimeSpan GcPause, TimeSpan PoolDelay);
