#!/usr/bin/env perl
# units.pl fast|plain FOLDER: turns the table of OpenSSL's sources (sources.tsv, on stdin) into the table of compilations, with the same columns.
# FOLDER has the lists openssl.levels and openssl.unused.
#   plain   compiles every source by itself
#   fast    leaves out unused sources, and combines sources into units, because parsing the headers takes longer than compiling a typical source
use strict;
use warnings;
use File::Find;

my ($plan, $folder) = @ARGV;

sub read_file {
  open(my $file, '<', $_[0]) or die "$_[0]: $!\n";
  local $/;
  return <$file>;
}

sub write_file {
  my ($mode, $name, $text) = @_;
  open(my $file, $mode, $name) or die "$name: $!\n";
  print $file $text;
  close($file) or die "$name: $!\n";
}

sub entries { return grep { /^[^#]/ } split /\n/, read_file("$folder/$_[0]"); }

# The names that a source declares for itself. Two sources with a common name are never combined: the compiler would merge two static variables silently.
sub private_names {
  my ($text) = @_;
  my @names = ($text =~ /^(?:typedef +)?(?:struct|enum|union) +(\w+)\s*\{/mg, $text =~ /^\} *(\w+)(?:\[\w*\])?(?:;| =)/mg);
  push @names, $text =~ /^(?:DEFINE_\w+_OF\w*|ASN1_[A-Za-z_]+)\((\w+)/mg;
  for my $declaration ($text =~ /^static\b([^;{]*)/mg) {
    $declaration =~ s/\w+_OF\(\w+\)|\[.*?\]|=[^,]*//gs; # STACK_OF(type), sizes and values
    $declaration =~ s/\(\*+(?:const )?(\w+)\)/ $1/; # a pointer to a function
    $declaration =~ s/\(.*//s; # parameters
    push @names, $declaration =~ /(\w+)\s*(?:,|\z)/g;
  }
  return @names;
}

# The limit leaves enough units for all processors.
sub has_room {
  my ($unit, @names) = @_;
  return $unit->{count} < 80 && !grep { $unit->{names}{$_} } @names;
}

# Includes a source so that its macros end with it.
sub inclusion {
  my ($source, $text) = @_;
  my %macros = map { $_ => 1 } $text =~ /^\s*#\s*(?:define|undef)\s+(\w+)/mg;
  my @macros = sort keys %macros;
  return join('', map("#pragma push_macro(\"$_\")\n", @macros), "#include \"../$source\"\n", map("#pragma pop_macro(\"$_\")\n", @macros));
}

my %skipped = map { $_ => 1 } 'crypto/provider_predefined.c', $plan eq 'fast' ? entries('openssl.unused') : (); # provider.c replaces the first
my %levels;
for (entries('openssl.levels')) {
  my ($level, @patterns) = split;
  $levels{$_} = $level for map { glob } @patterns;
}

my @units;
while (my $row = <STDIN>) {
  chomp $row;
  my ($source, $options, $generator) = split /\t/, $row, -1;
  next if $skipped{$source};
  my $level = $levels{$source} // '-O0';
  my $text = $source =~ /\.c$/ ? read_file($source) : undef;
  # Constant-time code is at -O2, and is not inlined across sources. Macros that select features of the system's headers must precede all headers.
  if ($plan eq 'plain' || !defined $text || $level eq '-O2' || $text =~ /^\s*#\s*define\s+_[A-Z_]+_(?:SOURCE|BITS)\b/m) {
    print "$source\t$level $options\t$generator\n";
    next;
  }

  # bio_local.h must precede the other headers of its unit, and recmethod_local.h defines a structure that ssl/quic defines differently.
  my $kind = join(' ', $level, $options, $text =~ /\b(bio|recmethod)_local\.h"/);
  my @names = private_names($text);
  my ($unit) = grep { $_->{kind} eq $kind && has_room($_, @names) } @units;
  push @units, $unit = { kind => $kind, options => "$level $options", count => 0, names => {}, text => "#include \"internal/deprecated.h\"\n" } unless $unit;
  $unit->{names}{$_} = 1 for @names;
  $unit->{count}++;
  $unit->{text} .= inclusion($source, $text);
}

# Many private headers have no include guard.
find(sub { write_file('>>', $_, "\n#pragma once\n") if /\.h$/ }, qw(crypto providers ssl include/crypto include/internal)) if @units;
mkdir 'units';
for my $number (0 .. $#units) {
  write_file('>', "units/$number.c", $units[$number]{text});
  print "units/$number.c\t$units[$number]{options}\t\n";
}
