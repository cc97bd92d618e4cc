using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Gives the transport new certificates, keys and authorities when the source has them, and warns before they expire.
/// </summary>
/// <remarks>
/// Files may be replaced one after the other, or rewritten in place. So a change is applied only after two checks, a moment
/// apart, have found the same. If it is invalid, the credentials in use stay. Checks run every
/// <see cref="TlsOptions.ReloadInterval"/>, and soon after a directory reports a change. Disposing waits for a running check.
/// </remarks>
internal sealed partial class CredentialWatcher : IDisposable
{
    private static readonly TimeSpan _settleTime = TimeSpan.FromMilliseconds(200);

    private readonly ICredentialSource _source;
    private readonly TransportIdentity _identity;
    private readonly Action<TlsMaterial> _replace;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly DebouncedWatch _watch;
    private volatile ExpiryAlarm _alarm;
    private volatile AuthorityExpiry? _authority;
    private (AuthorityExpiry Authority, int Days)? _authorityWarning;
    private string _inForce;
    private (TlsMaterial Material, DateTimeOffset Since) _used;
    private string _seen;
    private (string Fingerprint, string Problem)? _failure;

    /// <summary>Starts watching.</summary>
    /// <param name="source">The source to watch.</param>
    /// <param name="inForce">The credentials with which the transport was opened.</param>
    /// <param name="replace">Gives the transport other credentials; see <see cref="ITransportEndpoint.ReplaceCredentials"/>.</param>
    /// <param name="interval">How often to check.</param>
    /// <param name="metrics">Counts reloads, and shows the expiry.</param>
    /// <param name="clock">The clock for validity and the timer.</param>
    /// <param name="logger">Receives reloads, failures and the expiry.</param>
    public CredentialWatcher(ICredentialSource source, TlsMaterial inForce, Action<TlsMaterial> replace, TimeSpan interval, MeshMetrics metrics, TimeProvider clock, ILogger logger)
    {
        _source = source;
        _identity = inForce.ReadIdentity();
        _replace = replace;
        _metrics = metrics;
        _clock = clock;
        _logger = logger;
        _inForce = _seen = CredentialSnapshot.FingerprintOf(inForce);
        _used = (inForce, clock.GetUtcNow());
        _alarm = AlarmFor(inForce);
        _authority = AuthorityOf(inForce);
        metrics.ObserveAuthority(() => (_authority?.Until - _clock.GetUtcNow())?.TotalSeconds);
        metrics.ObserveCertificate(() => (long)(_alarm.Lifetime.Until - _clock.GetUtcNow()).TotalSeconds, () => (long)(_alarm.Lifetime.Until - _alarm.Lifetime.From).TotalSeconds);
        WarnOfExpiry();
        WarnOfAuthority();
        _watch = new DebouncedWatch(source.Directories, interval, _settleTime, Check, clock, _logger);
    }

    /// <summary>When the authority of the certificate in use expires; <see langword="null"/> if that is unknown, and for development certificates.</summary>
    public AuthorityExpiry? Authority => _authority;

    public void Dispose() => _watch.Dispose();

    private bool Check()
    {
        var snapshot = _source.Snapshot();
        var isNew = snapshot.Fingerprint != _seen;
        _seen = snapshot.Fingerprint;
        if (!isNew)
        {
            Apply(snapshot);
        }

        WarnOfExpiry();
        WarnOfAuthority();
        return isNew;
    }

    /// <summary>Applies what was found, unless it is already in use or invalid.</summary>
    private void Apply(in CredentialSnapshot snapshot)
    {
        if (snapshot.Fingerprint == _inForce)
        {
            if (_failure is not null)
            {
                LogRestored(_source.Name);
                _failure = null;
            }

            return;
        }

        try
        {
            var material = snapshot.Load();
            Check(material);
            _replace(material);
            InForce(material, snapshot.Fingerprint);
        }
        catch (Exception exception)
        {
            // No content of the files may end the process, and an exception on a timer would.
            Failed(snapshot.Fingerprint, exception.Message);
        }
    }

    private void Check(TlsMaterial material)
    {
        var identity = material.ReadIdentity();
        if (identity != _identity)
        {
            throw new TlsMaterialException($"{_source.Name}: is the certificate of {identity}, but this node is {_identity}; a node changes its name only by a restart");
        }

        // A node's own authority need not be among those that it trusts. But if it was, credentials without it are a mistake.
        if (!material.IsTrustedAt(_clock.GetUtcNow()) && _used.Material.IsTrustedAt(_used.Since))
        {
            throw new TlsMaterialException($"{_source.Name}: leads to none of the authorities that came with it, so nodes with the same authorities would refuse this one");
        }
    }

    private void InForce(TlsMaterial material, string fingerprint)
    {
        _inForce = fingerprint;
        _used = (material, _clock.GetUtcNow());
        _failure = null;
        _alarm = AlarmFor(material);
        _authority = AuthorityOf(material);
        _metrics.CredentialsReloaded(succeeded: true);
        LogReplaced(_source.Name, _alarm.Lifetime.Until, CertificateText.Split(material.AuthorityPem).Count);
    }

    /// <summary>Reports each problem once, not at each check.</summary>
    private void Failed(string fingerprint, string problem)
    {
        if (_failure != (fingerprint, problem))
        {
            _failure = (fingerprint, problem);
            _metrics.CredentialsReloaded(succeeded: false);
            LogNotReplaced(problem);
        }
    }

    private void WarnOfExpiry()
    {
        var alarm = _alarm;
        var now = _clock.GetUtcNow();
        if (!alarm.TryRaise(now, out var level))
        {
            return;
        }

        if (level == ExpiryLevel.Expired)
        {
            LogExpired(_source.Name, alarm.Lifetime.Until);
        }
        else
        {
            LogExpiresSoon(_source.Name, alarm.Lifetime.Until, level == ExpiryLevel.Soon ? CertificateLifetime.Soon : CertificateLifetime.VerySoon);
        }
    }

    /// <summary>Reports each level once for an authority, however often the certificate is renewed.</summary>
    private void WarnOfAuthority()
    {
        if (_authority is not { } authority || authority.WarningAt(_clock.GetUtcNow()) is not { } days || _authorityWarning == (authority, days))
        {
            return;
        }

        _authorityWarning = (authority, days);
        if (days == 0)
        {
            LogAuthorityExpired(authority.Name, authority.Until);
        }
        else
        {
            LogAuthorityExpiresSoon(authority.Name, days, authority.Until);
        }
    }

    /// <summary>The development authority replaces itself in time.</summary>
    private AuthorityExpiry? AuthorityOf(TlsMaterial material) => _source is DevelopmentCredentials ? null : AuthorityExpiry.Of(material);

    private static ExpiryAlarm AlarmFor(TlsMaterial material)
    {
        var (from, until) = CertificateText.Validity(material.CertificatePem);
        return new ExpiryAlarm(new CertificateLifetime(from, until));
    }

    [LoggerMessage(2300, LogLevel.Information, "New certificates are in use: {Certificate}, valid until {Until:u}, {Authorities} trusted authorities")]
    private partial void LogReplaced(string certificate, DateTimeOffset until, int authorities);

    [LoggerMessage(2301, LogLevel.Warning, "Cannot use the new certificates, and the node keeps the old ones: {Problem}")]
    private partial void LogNotReplaced(string problem);

    [LoggerMessage(2302, LogLevel.Information, "The files at {Certificate} match the certificates in use again")]
    private partial void LogRestored(string certificate);

    [LoggerMessage(2303, LogLevel.Warning, "The certificate {Certificate} expires at {Until:u}: less than {Part:P0} of its time is left")]
    private partial void LogExpiresSoon(string certificate, DateTimeOffset until, double part);

    [LoggerMessage(2304, LogLevel.Error, "The certificate {Certificate} expired at {Until:u}: no new connection can be made until it is replaced")]
    private partial void LogExpired(string certificate, DateTimeOffset until);

    [LoggerMessage(2305, LogLevel.Warning, "The authority {Authority} expires in less than {Days} days, at {Until:u}, and no node can connect after that. Replace it: " + AuthorityExpiry.Rotate)]
    private partial void LogAuthorityExpiresSoon(string authority, int days, DateTimeOffset until);

    [LoggerMessage(2306, LogLevel.Error, "The authority {Authority} expired at {Until:u}, so no node can connect. Create a new one: " + AuthorityExpiry.Replace)]
    private partial void LogAuthorityExpired(string authority, DateTimeOffset until);
}
