using System.Text;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Converts between topic settings and the options that encode them in the VSR dialect.</summary>
internal static class TopicOptions
{
    /// <summary>Maximum size of encoded options.</summary>
    public const int BytesMax = 100_000;

    /// <summary>Key of the message expiry.</summary>
    public const string ExpiryKey = "message_expiry";

    /// <summary>Key of the maximum topic size.</summary>
    public const string SizeKey = "max_topic_size";

    /// <summary>Key of the compression.</summary>
    public const string CompressionKey = "compression_algorithm";

    private const string Gzip = "gzip";

    /// <summary>Returns the options for settings: the settings that differ from the defaults, and all further options unchanged.</summary>
    public static OptionList Of(TopicSettings settings)
    {
        _ = OptionList.TryRead(settings.Options.Span, out var options);
        if (settings.ExpiryMicroseconds != 0)
        {
            options.Set(ExpiryKey, settings.ExpiryMicroseconds);
        }

        if (settings.SizeBytesMax != 0)
        {
            options.Set(SizeKey, settings.SizeBytesMax);
        }

        if (settings.Compression == CompressionKind.Gzip)
        {
            options.Set(CompressionKey, Gzip);
        }

        return options;
    }

    /// <summary>Returns the settings for options.</summary>
    /// <param name="options">The options. Those that are settings in both dialects are removed.</param>
    public static TopicSettings Settings(OptionList options)
    {
        var isGzip = options.Remove(CompressionKey, out _, out var compression) && Encoding.UTF8.GetString(compression) == Gzip;
        var settings = new TopicSettings
        {
            ExpiryMicroseconds = options.RemoveNumber(ExpiryKey),
            SizeBytesMax = options.RemoveNumber(SizeKey),
            Compression = isGzip ? CompressionKind.Gzip : CompressionKind.None,
        };
        return settings with { Options = options.ToArray() };
    }
}
