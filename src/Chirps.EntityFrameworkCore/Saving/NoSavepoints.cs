using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Chirps.EntityFrameworkCore;

/// <summary>Turns off the savepoint of <c>SaveChanges</c>, and its round trip, for a caller that rolls back by itself.</summary>
internal readonly struct NoSavepoints : IDisposable
{
    private readonly DatabaseFacade _database;
    private readonly bool _wereEnabled;

    public NoSavepoints(DatabaseFacade database)
    {
        _database = database;
        _wereEnabled = database.AutoSavepointsEnabled;
        database.AutoSavepointsEnabled = false;
    }

    public void Dispose() => _database.AutoSavepointsEnabled = _wereEnabled;
}
