namespace Chirps.Consensus.Replication;

/// <summary>A member of an <see cref="IReplicatedState{TSelf}"/> threw. Distinguishes that from a failure of the disk, since a state can throw an <see cref="IOException"/> too.</summary>
/// <param name="member">The name of the member.</param>
/// <param name="index">The entry that was being applied, or the last one in the state.</param>
/// <param name="cause">What the member threw.</param>
internal sealed class StateException(string member, ulong index, Exception cause)
    : Exception($"{member} threw {cause.GetType().Name} at entry {index}: {cause.Readable().Message}", cause)
{
    public string Member => member;

    public ulong Index => index;

    /// <summary>Calls a member of a state, and wraps what it throws.</summary>
    public static TResult Wrap<TArgument, TResult>(string member, ulong index, TArgument argument, Func<TArgument, TResult> call)
    {
        try
        {
            return call(argument);
        }
        catch (Exception exception)
        {
            throw new StateException(member, index, exception);
        }
    }
}
