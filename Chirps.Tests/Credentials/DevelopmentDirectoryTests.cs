using System.Security.Cryptography.X509Certificates;
using Chirps.Node.Credentials;
using Chirps.Quic;

namespace Chirps.Tests.Credentials;

/// <summary>Where nodes without configured certificates keep their authority.</summary>
public sealed class DevelopmentDirectoryTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-development-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Two_projects_of_one_user_share_an_authority()
    {
        var first = AuthorityStore.At(For("shop"));
        var second = AuthorityStore.At(For("stock"));

        Assert.Equal(first.Issue("chirps", "a").AuthorityPem, second.Issue("chirps", "b").AuthorityPem);
        Assert.True(File.Exists(Path.Combine(_directory, "user", "ca.key")));
        Assert.True(File.Exists(Path.Combine(_directory, "stock", "dev-certs", "ca.key"))); // where version 0.1.0 looks
    }

    [Fact]
    public void An_existing_authority_in_the_data_directory_is_still_used()
    {
        var before = AuthorityStore.At(Path.Combine(_directory, "old", "dev-certs")).Issue("chirps", "a").AuthorityPem;

        Assert.Equal(before, AuthorityStore.At(For("old")).Issue("chirps", "a").AuthorityPem);
        Assert.False(Directory.Exists(Path.Combine(_directory, "user")));
    }

    [Fact]
    public void A_user_without_a_home_has_it_in_the_data_directory()
    {
        File.WriteAllText(Path.Combine(_directory, "file"), "");

        var directory = DevelopmentDirectory.For(Path.Combine(_directory, "data"), Path.Combine(_directory, "file", "below"));

        Assert.Equal(Path.Combine(_directory, "data", "dev-certs"), directory);
        AuthorityStore.At(directory);
    }

    [Fact]
    public void A_link_to_a_deleted_folder_is_usable_again()
    {
        AuthorityStore.At(For("shop"));
        Directory.Delete(Path.Combine(_directory, "user"), recursive: true);

        AuthorityStore.At(For("shop"));
    }

    [Fact]
    public void A_refusal_names_the_likely_reason()
    {
        using var development = X509Certificate2.CreateFromPem(AuthorityStore.At(For("shop")).Issue("chirps", "a").CertificatePem);
        using var issued = X509Certificate2.CreateFromPem(
            AuthorityStore.Create(Path.Combine(_directory, "own"), "Our authority", TimeSpan.FromDays(2), replace: false).Issue("chirps", "a").CertificatePem);

        Assert.Contains("another user, machine or data directory", DevelopmentIssuer.Hint(development), StringComparison.Ordinal);
        Assert.Empty(DevelopmentIssuer.Hint(issued));
    }

    private string For(string project) => DevelopmentDirectory.For(Path.Combine(_directory, project), Path.Combine(_directory, "user"));
}
