using Chirps.Quic;
using Processor = System.Runtime.InteropServices.Architecture;

namespace Chirps.Tests.Quic;

/// <summary>Cases in which nodes of version 0.2.0 used System.Net.Quic, and later versions still do.</summary>
public sealed class FormerProviderTests
{
    [Theory]
    [InlineData(Processor.X64, "2.36", false, false)]
    [InlineData(Processor.X64, "2.34", false, false)]
    [InlineData(Processor.X64, "2.31", false, true)]
    [InlineData(Processor.X64, null, false, true)]
    [InlineData(Processor.Arm64, "2.36", false, true)]
    [InlineData(Processor.Arm64, "2.36", true, false)]
    public void It_used_System_Net_Quic_where_its_native_libraries_did_not_load(Processor processor, string? glibc, bool hasLibrariesOfMachine, bool expected)
        => Assert.Equal(expected, FormerProvider.WasSystemOn(processor, glibc == null ? null : Version.Parse(glibc), hasLibrariesOfMachine));
}
