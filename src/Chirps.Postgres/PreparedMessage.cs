using System.Data.Common;
using Chirps.Channels.Publishing;
using Chirps.Channels.Timed.Core;
using Chirps.Hosting;
using Chirps.Iggy.Backend;

namespace Chirps.Postgres;

/// <summary>A message whose value, headers and id are fixed, for a transaction that begins later. It is stored once, however often it is published. Immutable.</summary>
public sealed class PreparedMessage
{
    /// <summary>A repeated block computes a due time again, from a later present.</summary>
    private static readonly TimeSpan _sameTime = TimeSpan.FromMinutes(2);

    private readonly Mesh _mesh;
    private readonly PostgresLink _link;
    private readonly OutgoingMessage _outgoing;
    private readonly string? _key;

    internal PreparedMessage(Mesh mesh, PostgresLink link, OutgoingMessage outgoing, string? key)
    {
        _mesh = mesh;
        _link = link;
        _outgoing = outgoing;
        _key = key;
    }

    /// <summary>The id of the message.</summary>
    public Guid Id => _outgoing.Id;

    /// <summary>The channel of a delayed message; <see langword="null"/> for others.</summary>
    internal string? DelayedFor { get; init; }

    /// <summary>Those of the application, with the ambient ones.</summary>
    private ReadOnlySpan<byte> Headers => DurableCodec.ReadEach(_outgoing.Encoded.UserHeaders.Span, out _, out _).Headers;

    /// <summary>Returns whether another message has the same channel, ordering key, headers and payload. Delayed messages must also be due within two minutes of each other.</summary>
    public bool HasSameContent(PreparedMessage other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return HasSameDestination(other)
            && _key == other._key
            && _outgoing.Encoded.Payload.Span.SequenceEqual(other._outgoing.Encoded.Payload.Span)
            && Headers.SequenceEqual(other.Headers);
    }

    /// <summary>Publishes the message if a transaction commits, as <c>IMesh.PublishAsync</c> with a transaction does, and with its exceptions.</summary>
    /// <param name="transaction">An open transaction of Npgsql in the database of the channels.</param>
    /// <param name="cancellationToken">Cancels the statement, which aborts the transaction.</param>
    public async Task PublishAsync(DbTransaction transaction, CancellationToken cancellationToken = default)
        => await InsertAsync(UserTransaction.Of(transaction), cancellationToken).ConfigureAwait(false);

    /// <summary>The same in the transaction that a connection is in, such as that of a <c>TransactionScope</c>.</summary>
    public async Task PublishAsync(DbConnection connection, CancellationToken cancellationToken = default)
        => await InsertAsync(UserTransaction.Of(connection), cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="PostgresLink.Watch" path="/returns"/>
    internal Task<Action> InsertAsync(UserTransaction transaction, CancellationToken cancellationToken) => TransactionExtensions.InsertAsync(_mesh, _link, transaction, _outgoing, cancellationToken);

    /// <inheritdoc cref="UserTransaction.RequireAsync" path="/summary"/>
    internal Task RequireAsync(UserTransaction transaction, CancellationToken cancellationToken) => transaction.RequireAsync(_link, cancellationToken);

    private bool HasSameDestination(PreparedMessage other) => DelayedFor is null
        ? other.DelayedFor is null && _outgoing.Channel == other._outgoing.Channel
        : DelayedFor == other.DelayedFor && (DelayedId.DueAt(Id) - DelayedId.DueAt(other.Id)).Duration() <= _sameTime;
}
