namespace Chirps.Iggy.Backup;

/// <summary>Reads a file up to the length that it had when it was opened. A server may append to it or delete it meanwhile.</summary>
internal sealed class FilePrefix : Stream
{
    private readonly FileStream _file;

    private FilePrefix(FileStream file) => (_file, Length) = (file, file.Length);

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length { get; }

    public override long Position { get => _file.Position; set => _file.Position = value; }

    /// <returns><see langword="null"/> if the file was deleted.</returns>
    public static FilePrefix? TryOpen(string path)
    {
        try
        {
            return new FilePrefix(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0));
        }
        catch (IOException exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    public override int Read(byte[] buffer, int offset, int count)
    {
        var wanted = (int)Math.Min(count, Length - Position);
        _file.ReadExactly(buffer, offset, wanted);
        return wanted;
    }

    public override long Seek(long offset, SeekOrigin origin) => origin == SeekOrigin.End ? _file.Seek(Length + offset, SeekOrigin.Begin) : _file.Seek(offset, origin);

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _file.Dispose();
        }

        base.Dispose(disposing);
    }
}
