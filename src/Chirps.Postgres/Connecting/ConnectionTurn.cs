using System.Runtime.CompilerServices;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Lets concurrent calls use a connection of the application in the order in which they began. A connection runs one command at a time.</summary>
internal readonly struct ConnectionTurn(SemaphoreSlim taken) : IDisposable
{
    private static readonly ConditionalWeakTable<NpgsqlConnection, SemaphoreSlim> _turns = [];

    public static async ValueTask<ConnectionTurn> TakeAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        var turn = _turns.GetValue(connection, static _ => new SemaphoreSlim(1));
        await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        return new ConnectionTurn(turn);
    }

    public void Dispose() => taken.Release();
}
