using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Update;

namespace Chirps.EntityFrameworkCore;

/// <summary>Makes the messages of a context a part of its tracked changes.</summary>
/// <remarks>
/// The base class is an internal API of EF Core, so the package names the versions that it was tested with. No public one would do: interceptors run outside of
/// the execution strategy and its transaction, and nothing reports <c>ChangeTracker.Clear()</c>.
/// </remarks>
[SuppressMessage("Usage", "EF1001", Justification = "See the remarks.")]
internal sealed class PublishingStateManager : StateManager
{
    private readonly UnsavedMessages _messages;

    /// <summary>The number of messages that the running save has written with its rows; <see langword="null"/> if it had no rows so far.</summary>
    private int? _written;

    public PublishingStateManager(StateManagerDependencies dependencies)
        : base(dependencies)
    {
        _messages = new UnsavedMessages(() => SaveTransaction.CurrentOf(Context));
    }

    /// <summary>Includes the messages, for <c>ChangeTracker.HasChanges()</c>.</summary>
    public override int ChangedCount
    {
        get => base.ChangedCount + _messages.Count;
        set => base.ChangedCount = value - _messages.Count;
    }

    private bool HasOnlyMessages => _written is null && _messages.Count > 0;

    /// <summary>As for rows.</summary>
    private bool UsesStrategy => Context.Database.AutoTransactionBehavior != AutoTransactionBehavior.Never;

    public static DbContextOptionsBuilder AddTo(DbContextOptionsBuilder builder) => builder.ReplaceService<IStateManager, PublishingStateManager>();

    /// <returns><see langword="null"/> if the context lacks <c>UseChirps</c>.</returns>
    public static UnsavedMessages? MessagesOf(DbContext context) => (context.GetService<IStateManager>() as PublishingStateManager)?._messages;

    /// <summary>Saves what was published after the last save, as by its interceptors, without calling those again.</summary>
    public static Task SaveRestAsync(DbContext context)
        => context.GetService<IStateManager>() is PublishingStateManager { _messages.Count: > 0 } manager ? manager.SaveChangesAsync(acceptAllChangesOnSuccess: true) : Task.CompletedTask;

    public override int SaveChanges(bool acceptAllChangesOnSuccess)
    {
        BeginSave();
        var rows = base.SaveChanges(acceptAllChangesOnSuccess);
        if (HasOnlyMessages)
        {
            _ = UsesStrategy ? Context.Database.CreateExecutionStrategy().Execute(WriteMessages) : WriteMessages();
        }

        EndSave(acceptAllChangesOnSuccess);
        return rows;

        int WriteMessages() => Write(static () => 0);
    }

    public override async Task<int> SaveChangesAsync(bool acceptAllChangesOnSuccess, CancellationToken cancellationToken = default)
    {
        BeginSave();
        var rows = await base.SaveChangesAsync(acceptAllChangesOnSuccess, cancellationToken).ConfigureAwait(false);
        if (HasOnlyMessages)
        {
            var writing = UsesStrategy ? Context.Database.CreateExecutionStrategy().ExecuteAsync(WriteMessagesAsync, cancellationToken) : WriteMessagesAsync(cancellationToken);
            await writing.ConfigureAwait(false);
        }

        EndSave(acceptAllChangesOnSuccess);
        return rows;

        Task<int> WriteMessagesAsync(CancellationToken stop) => WriteAsync(static () => Task.FromResult(0), stop);
    }

    public override void AcceptAllChanges()
    {
        _messages.Remove(_messages.Count);
        base.AcceptAllChanges();
    }

    public override void Clear(bool resetting)
    {
        _messages.Remove(_messages.Count);
        if (resetting)
        {
            _messages.ForgetSaves();
        }

        base.Clear(resetting);
    }

    /// <summary>Runs within the execution strategy, if there are rows to write.</summary>
    protected override int SaveChanges(IList<IUpdateEntry> entriesToSave)
    {
        _written = 0;
        return _messages.Count == 0 ? base.SaveChanges(entriesToSave) : Write(() => base.SaveChanges(entriesToSave));
    }

    /// <inheritdoc cref="SaveChanges(IList{IUpdateEntry})" />
    protected override Task<int> SaveChangesAsync(IList<IUpdateEntry> entriesToSave, CancellationToken cancellationToken = default)
    {
        _written = 0;
        return _messages.Count == 0 ? SaveRowsAsync() : WriteAsync(SaveRowsAsync, cancellationToken);

        Task<int> SaveRowsAsync() => base.SaveChangesAsync(entriesToSave, cancellationToken);
    }

    private void BeginSave()
    {
        _written = null;
        _messages.BeginSave(hasChanges: base.ChangedCount > 0);
    }

    private void EndSave(bool accepts)
    {
        if (_written == 0)
        {
            _messages.Written(0);
        }

        if (accepts)
        {
            _messages.Remove(_written ?? 0);
        }
    }

    private int Write(Func<int> saveRows)
    {
        var transaction = new SaveTransaction(Context, _messages);
        var rows = transaction.Run(saveRows);
        _written = transaction.Written;
        return rows;
    }

    private async Task<int> WriteAsync(Func<Task<int>> saveRows, CancellationToken cancellationToken)
    {
        var transaction = new SaveTransaction(Context, _messages);
        var rows = await transaction.RunAsync(saveRows, cancellationToken).ConfigureAwait(false);
        _written = transaction.Written;
        return rows;
    }
}
