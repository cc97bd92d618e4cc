
namespace Chirps.Simulation;

/// <summary>Assigns the processors of a machine to waiting work, in the order of arrival.</summary>
/// <param name="world">The world whose time passes.</param>
/// <param name="machine">The machine.</param>
internal sealed class SimProcessors(SimWorld world, SimMachine machine)
{
    private readonly Queue<Func<TimeSpan>> _waiting = new();
    private int _busy;

    /// <summary>The number of work items that wait.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>Runs work once a processor is free. The work returns how long it takes.</summary>
    public void Run(Func<TimeSpan> work)
    {
        _waiting.Enqueue(work);
        Next();
    }

    /// <summary>Runs long work in slices, so that other work gets its turns in between.</summary>
    public void Run(TimeSpan length, Action done) => Run(() =>
    {
        var slice = length < machine.Slice ? length : machine.Slice;
        world.Schedule(world.Now + slice, length > slice ? () => Run(length - slice, done) : done);
        return slice;
    });

    private void Next()
    {
        while (_busy < machine.Processors && _waiting.TryDequeue(out var work))
        {
            _busy++;
            world.Schedule(world.Now + work(), () =>
            {
                _busy--;
                Next();
            });
        }
    }
}
