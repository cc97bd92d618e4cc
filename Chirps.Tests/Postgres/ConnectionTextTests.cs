using Chirps.Postgres;
using Npgsql;

namespace Chirps.Tests.Postgres;

public sealed class ConnectionTextTests
{
    private const string Secret = "hunter2";

    [Theory]
    [InlineData("Host=db;Username=app;Database=shop", "db:5432/shop")]
    [InlineData("Server=a, b:6432,[::1]:7;Port=5433;User Id=app", "a:5433/app b:6432/app [::1]:7/app")]
    [InlineData("Options=-c search_path=x;Host=::1;Database=shop", "[::1]:5432/shop")]
    [InlineData("Host=/var/postgresql@16;Database=shop", "/var/postgresql@16:5432/shop")]
    [InlineData("password='a;b' host=db dbname=shop", "db:5432/shop")]
    [InlineData("postgres://app;secret@db", "db:5432/…")]
    [InlineData("Host=/cloudsql/a:b:c;Database=shop", "/cloudsql/a:b:c/shop")]
    [InlineData(" postgres://app:p%40ss@a:1,b/shop?sslmode=verify-full&target_session_attrs=read-write\n", "a:1/shop b:5432/shop")]
    [InlineData("postgresql://app:p@ss/word@db/shop?connect_timeout=3&channel_binding=require", "db:5432/shop")]
    [InlineData("psql 'postgres://app@db:6543/shop?pgbouncer=true'", "db:6543/shop")]
    [InlineData("\"jdbc:postgresql://db/shop?user=app&password=x\"", "db:5432/shop")]
    [InlineData("host=db port=5433 dbname=shop user=app password='a; b' sslmode=verify-full", "db:5433/shop")]
    public void Connection_strings_and_URLs_name_their_hosts(string text, string addresses) => Assert.Equal(addresses, AddressesOf(text));

    [Theory]
    [InlineData("host = db user = app password = secret", "secret")]
    [InlineData("Host=db User=app Password=secret", "secret")]
    [InlineData("host=db user=app password=it's;mine", "it's;mine")]
    [InlineData(@"host=db user=app password='it\'s mine'", "it's mine")]
    public void Settings_are_read_as_psql_reads_them(string text, string password)
    {
        var settings = ConnectionText.Parse(text);

        Assert.Equal(("db", "app", password), (settings.Host, settings.Username, settings.Password));
    }

    [Theory]
    [InlineData("Host=db;Password='a;b';Max Pool Size=20;Port=1", "an unknown keyword in its part number 4.")]
    [InlineData("Hots=db;Port=1", "an unknown keyword in its part number 1.")]
    [InlineData("Host=db;Port=x", "an invalid value of Port in its part number 2.")]
    [InlineData("postgres://app@db/shop?sslmode=require&schema=public", "an unknown keyword in its part number 2.")]
    [InlineData("host=db sslmode=yes", "an invalid value of sslmode in its part number 2.")]
    [InlineData("postgres://db/shop?sslmode=require&sslrootcert=system", "needs sslmode=verify-full")]
    public void The_error_about_a_wrong_connection_string_says_where_it_is(string text, string error)
        => Assert.Contains(error, Assert.Throws<FormatException>(() => PostgresHost.AllOf(text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("Host=db;Password=a;hunter2")]
    [InlineData("Host=db;Password=a;hunter2=b")]
    [InlineData("Password=hunter2")]
    [InlineData("Host=postgresql://app:hunter2@db/shop")]
    [InlineData("Host=db;Username=app Password=hunter2")]
    [InlineData("Host=db;Root Certificate=/ca.pem Password=hunter2")]
    [InlineData("postgres://app:hunter2?x@db/shop")]
    [InlineData("postgres://app:hunter2/shop")]
    [InlineData("mysql://app:hunter2@db/shop")]
    public void The_error_about_a_wrong_connection_string_has_no_password(string text)
        => Assert.DoesNotContain(Secret, Assert.Throws<FormatException>(() => PostgresHost.AllOf(text)).ToString(), StringComparison.Ordinal);

    [Theory]
    [InlineData("Host=db;Username=app;Database=shop;Password={0};Port=5433")]
    [InlineData("Password='{0}';Host=db;Database=shop")]
    [InlineData("host=db user=app dbname=shop password={0} port=5433")]
    [InlineData("Host = db Password = '{0}' DbName = shop")]
    [InlineData("postgres://app:{0}@db:5432/shop?sslmode=require")]
    [InlineData("postgres://db/shop?user=app&password={0}")]
    [InlineData("Host=postgresql://app:{0}@db/shop")]
    public void No_password_is_shown_whatever_its_characters_and_whichever_character_is_mistyped(string form)
    {
        const string Specials = " ;'\"=:/?&\\,";
        var passwords = Specials.Append('@').Select(static special => $"{Secret}{special}{Secret}");
        var texts = passwords.Select(password => form.Replace("{0}", password, StringComparison.Ordinal)).ToList();
        var plain = form.Replace("{0}", Secret, StringComparison.Ordinal);
        for (var index = 0; index < plain.Length; index++)
        {
            var without = plain.Remove(index, 1);
            texts.Add(without);
            texts.AddRange(Specials.SelectMany(special => new[] { plain.Insert(index, $"{special}"), without.Insert(index, $"{special}") }));
        }

        Assert.DoesNotContain(texts, static text => ShownOf(text).Contains(Secret, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Host=db password=hunter2")]
    [InlineData("Host=db;Database=shop Password=hunter2")]
    public void The_address_of_a_mistyped_data_source_has_no_password(string text)
    {
        using var source = NpgsqlDataSource.Create(text);

        Assert.DoesNotContain(Secret, PostgresHost.Of(source).Address, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("postgres://db/shop", 6432, SslMode.VerifyFull)]
    [InlineData("host=db dbname=shop", 6432, SslMode.VerifyFull)]
    [InlineData("host=db port=1 sslmode=disable", 1, SslMode.Disable)]
    [InlineData("Host=db;Database=shop", 5432, SslMode.Prefer)]
    public void The_variables_of_psql_apply_to_its_forms(string text, int port, SslMode mode)
    {
        var variables = new Dictionary<string, string> { ["PGPORT"] = "6432", ["PGSSLMODE"] = "verify-full" };

        var settings = ConnectionText.Parse(text, variables.GetValueOrDefault);

        Assert.Equal((port, mode), (settings.Port, settings.SslMode));
    }

    [Theory]
    [InlineData("host=db sslmode=require", SslMode.Require)]
    [InlineData("host=db sslmode=require sslrootcert='{0}'", SslMode.VerifyCA)]
    [InlineData("postgres://db/shop?sslrootcert=system", SslMode.VerifyFull)]
    [InlineData("Host=db;SSL Mode=Require;Root Certificate='{0}'", SslMode.Require)]
    public void A_root_certificate_makes_the_check_as_strict_as_in_psql(string form, SslMode mode)
    {
        var existingFile = typeof(ConnectionTextTests).Assembly.Location.Replace('\\', '/');

        var settings = ConnectionText.Parse(form.Replace("{0}", existingFile, StringComparison.Ordinal), static _ => null);

        Assert.Equal(mode, settings.SslMode);
    }

    private static string AddressesOf(string text) => string.Join(' ', PostgresHost.AllOf(text).Select(static host => host.Address));

    /// <summary>Returns the error, or the values that the messages of a node and of the server quote.</summary>
    private static string ShownOf(string text)
    {
        try
        {
            var settings = ConnectionText.Parse(text);
            return $"{settings.Host} {settings.Database ?? settings.Username}";
        }
        catch (FormatException exception)
        {
            return exception.ToString();
        }
    }
}
