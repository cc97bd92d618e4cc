using System.Data;
using System.Data.Common;

namespace Chirps.EntityFrameworkCore;

/// <summary>Keeps a connection from being opened again. EF Core would do that silently after it is lost, and commit later saves without their transaction.</summary>
internal readonly struct NoReconnect : IDisposable
{
    private readonly DbConnection _connection;

    public NoReconnect(DbConnection connection)
    {
        _connection = connection;
        connection.StateChange += Refuse;
    }

    public void Dispose() => _connection.StateChange -= Refuse;

    /// <summary>Npgsql closes the connection again if this throws.</summary>
    private static void Refuse(object sender, StateChangeEventArgs change)
    {
        if (change.CurrentState == ConnectionState.Open)
        {
            throw new InvalidOperationException("The transaction of the consumer has ended, because its connection was lost or its handler has ended it. Nothing more can be saved.");
        }
    }
}
