namespace Chirps.Tests.Quic;

/// <summary>The native library on each platform of the package.</summary>
public sealed class NativeLibraryTests
{
    private const string Emulator = "qemu-aarch64-static";
    private const string MuslX64 = "/lib/ld-musl-x86_64.so.1";
    private const string MuslArm64 = "/lib/ld-musl-aarch64.so.1";

    private static readonly string _x64 = SmokeFactAttribute.FolderOf("x64");
    private static readonly string _arm64 = SmokeFactAttribute.FolderOf("arm64");

    [SmokeFact("x64")]
    public Task It_works_on_x64_with_glibc() => SmokeProgram.AssertPassesAsync(_x64, "smoke");

    [SmokeFact("x64", MuslX64)]
    public Task It_works_on_x64_with_musl() => SmokeProgram.AssertPassesAsync(_x64, "smoke-musl");

    [SmokeFact("arm64", Emulator)]
    public Task It_works_on_arm64_with_glibc() => SmokeProgram.AssertPassesAsync(_arm64, "smoke", Emulator, "-L", "/usr/aarch64-linux-gnu");

    /// <summary>P-256 aligns local variables to 32 bytes. 16 more bytes of environment give the stack its other position relative to that.</summary>
    [SmokeFact("arm64", Emulator, MuslArm64)]
    public async Task It_works_on_arm64_with_musl_at_both_stack_positions()
    {
        await SmokeProgram.AssertPassesAsync(_arm64, "smoke-musl", Emulator, "-E", "PADDING=");
        await SmokeProgram.AssertPassesAsync(_arm64, "smoke-musl", Emulator, "-E", $"PADDING={new string('x', 16)}");
    }

    [SmokeFact("arm64")]
    public void It_has_the_stack_protector_on_arm64()
    {
        var library = File.ReadAllBytes(Path.Combine(_arm64, "native", "libchirps_quic.so"));

        Assert.True(library.AsSpan().IndexOf("__stack_chk_fail"u8) >= 0, "The library does not import __stack_chk_fail.");
    }
}
