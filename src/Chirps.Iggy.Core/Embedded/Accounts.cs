using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded;

/// <summary>Authenticates clients by password or token. Secrets are compared in constant time.</summary>
internal sealed class Accounts(EmbeddedIggyOptions options, Storage storage)
{
    private const int TokenBytes = 32;

    private readonly byte[] _password = Hash(options.Password);

    // Verified passwords as fast hashes, by their slow hash: clients log in for every connection.
    private readonly ConcurrentDictionary<string, byte[]> _known = new(StringComparer.Ordinal);

    // The whole process hashes one password at a time: parallel hashes would only compete for CPU time.
    private static readonly SemaphoreSlim _slow = new(1);

    // Every failed login compares one slow hash, this one if there is no other: otherwise its duration would tell whether the name exists.
    private readonly string _unknown = PasswordHash.OfNoPassword();

    /// <summary>The number of slow hashes compared so far.</summary>
    public int SlowHashes { get; private set; }

    /// <summary>Returns Ok and the id of the user, or the reason for the rejection.</summary>
    public async ValueTask<(IggyStatus Status, uint User)> CheckAsync(LoginRequest login)
    {
        if (login.Token is { } token)
        {
            return CheckToken(token);
        }

        var user = string.IsNullOrEmpty(login.User) ? null : storage.State.FindUser(login.User, options.User);
        var isPassword = user is null ? await HashSlowlyAsync(login.Password ?? "", _unknown).ConfigureAwait(false) : await MatchesAsync(user, login.Password ?? "").ConfigureAwait(false);
        if (user is null || !isPassword)
        {
            return (IggyStatus.InvalidCredentials, 0);
        }

        return (user.IsActive ? IggyStatus.Ok : IggyStatus.UserInactive, user.Id);
    }

    /// <summary>Whether a password is the current one of a user.</summary>
    public async ValueTask<bool> MatchesAsync(UserState user, string password)
    {
        // The root user has the configured password until it changes it. If the configuration changes after that, the configured password applies again.
        var isConfigured = user.Id == UserState.RootId && (user.Password.Length == 0 || !await MatchesAsync(options.Password, user.ConfiguredPassword).ConfigureAwait(false));
        return isConfigured
            ? CryptographicOperations.FixedTimeEquals(Hash(password), _password) || await HashSlowlyAsync(password, _unknown).ConfigureAwait(false)
            : await MatchesAsync(password, user.Password).ConfigureAwait(false);
    }

    /// <summary>Returns the user with a new password.</summary>
    public UserState WithPassword(UserState user, string password)
        => user with { Password = PasswordHash.Make(password), ConfiguredPassword = user.Id == UserState.RootId ? PasswordHash.Make(options.Password) : "" };

    /// <summary>Creates a token. Only its hash is stored.</summary>
    public async Task<(IggyStatus Status, string Token)> CreateTokenAsync(uint owner, CreateTokenRequest request)
    {
        var token = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(TokenBytes));
        var now = storage.Now();
        var isForEver = request.ExpiryMicroseconds is 0 || request.ExpiryMicroseconds > ulong.MaxValue - now;
        var state = new TokenState(request.Name, Convert.ToHexStringLower(Hash(token)), isForEver ? 0 : now + request.ExpiryMicroseconds);
        var change = await storage.ChangeAsync(catalog => catalog.AddToken(owner, state)).ConfigureAwait(false);
        return (change.Status, token);
    }

    private static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    private async ValueTask<bool> MatchesAsync(string password, string slowHash)
    {
        var hash = Hash(password);
        if (_known.TryGetValue(slowHash, out var known) && CryptographicOperations.FixedTimeEquals(hash, known))
        {
            return true;
        }

        if (!await HashSlowlyAsync(password, slowHash).ConfigureAwait(false))
        {
            return false;
        }

        _known[slowHash] = hash;
        return true;
    }

    /// <summary>Compares a password with a slow hash. One at a time, so that password guessing occupies at most one CPU core.</summary>
    private async ValueTask<bool> HashSlowlyAsync(string password, string slowHash)
    {
        await _slow.WaitAsync().ConfigureAwait(false);
        try
        {
            SlowHashes++;
            return PasswordHash.Matches(password, slowHash);
        }
        finally
        {
            _slow.Release();
        }
    }

    private (IggyStatus Status, uint User) CheckToken(string token)
    {
        var hash = Hash(token);
        (TokenState Token, UserState Owner)? found = null;
        foreach (var owner in storage.State.Users.Values.Prepend(storage.State.Root))
        {
            foreach (var known in owner.Tokens)
            {
                if (CryptographicOperations.FixedTimeEquals(hash, Convert.FromHexString(known.Hash)))
                {
                    found = (known, owner);
                }
            }
        }

        if (found is not { } match)
        {
            return (IggyStatus.ResourceNotFound, 0);
        }

        var isValid = match.Token.ExpiresMicroseconds == 0 || match.Token.ExpiresMicroseconds > storage.Now();
        if (!isValid)
        {
            return (IggyStatus.TokenExpired, match.Owner.Id);
        }

        return (match.Owner.IsActive ? IggyStatus.Ok : IggyStatus.UserInactive, match.Owner.Id);
    }
}
