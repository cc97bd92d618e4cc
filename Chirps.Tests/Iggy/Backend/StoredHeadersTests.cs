using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Tests.Iggy.Backend;

public sealed class StoredHeadersTests
{
    private static readonly DurableHeader _plain = new(Guid.NewGuid(), MemberId.Parse("a"), "t", default);

    [Fact]
    public void Each_header_is_a_user_header_and_a_long_value_is_split_between_characters()
    {
        var stored = Store(new("tenant", "42"), new("empty", ""), new("long", new string('ü', 130)));

        Assert.Equal(
            ["chirps.header.tenant Text 42", "chirps.header.empty Raw \0", $"chirps.header.long Text {new string('ü', 127)}", "chirps.header.long/2 Text üüü"],
            Describe(stored)[4..]);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("早")]
    [InlineData("🐦")]
    public void Values_of_every_length_are_read_back(string letter)
    {
        foreach (var count in Enumerable.Range(0, 520).Append(8000 / Encoding.UTF8.GetByteCount(letter)))
        {
            KeyValuePair<string, string>[] headers = [new("a", string.Concat(Enumerable.Repeat(letter, count))), new("b", "\0")];

            Assert.True(DurableCodec.TryRead(Store(headers), out var read, out _));

            Assert.Equal(headers, HeaderBlock.Decode(read.Headers));
        }
    }

    [Theory]
    [InlineData("a b", 1, 1)]
    [InlineData("a", HeaderBlock.CountMax, HeaderBlock.CountMax)]
    public void Only_the_headers_that_break_a_rule_are_left_out(string name, int count, int kept)
    {
        var added = new UserHeadersBuilder();
        for (var number = 0; number < count; number++)
        {
            added.Add($"chirps.header.{name}{number}", "1");
        }

        Assert.True(DurableCodec.TryRead([.. Store(KeyValuePair.Create("tenant", "t")), .. added.ToArray()], out var read, out _));

        var headers = HeaderBlock.Decode(read.Headers);
        Assert.Equal((_plain, kept, "tenant"), (read with { Headers = null }, headers.Length, headers[0].Key));
    }

    private static byte[] Store(params KeyValuePair<string, string>[] headers) => DurableCodec.ToIggy(_plain with { Headers = HeaderBlock.Encode(headers) }, default).UserHeaders.ToArray();

    private static List<string> Describe(byte[] stored)
    {
        var lines = new List<string>();
        foreach (var header in new UserHeaders(stored))
        {
            lines.Add($"{Encoding.UTF8.GetString(header.Key)} {header.ValueKind} {header.Text}");
        }

        return lines;
    }
}
